namespace Kv.Server.SelfTest;

/// <summary>The machine does not behave as a store needs.</summary>
internal sealed class SelfTestException(string message) : Exception(message)
{
    public static void ThrowUnless(bool holds, string message)
    {
        if (!holds)
        {
            throw new SelfTestException(message);
        }
    }
}
