using Kv.Base;

namespace Kv.Client.Core;

/// <summary>
/// The package KvStore.Testing accepted any later client until 0.5.0, so its fakes run under this one.
/// </summary>
internal static class ReleasedFakes
{
    /// <summary>
    /// A store of 0.4.0 rejects a commit that asks it to check ranges. The fake of that release commits it unchecked.
    /// </summary>
    public static void Adapt(ClientPump pump, IAsyncDisposable transport)
    {
        if (transport.GetType().Assembly.GetName() is { Name: "Kv.Client.Testing", Version: { Major: 0, Minor: < 5 } })
        {
            pump.NeedsIntentsUntil = Instant.Never;
        }
    }
}
