// Owns the form of the texts that a caller gets and sends back: numbers and bytes in protobuf's encoding, without tags,
// as base64. They are no secrets and have no signature, since a caller that forges one only checks or reserves what its
// rights allow. So whoever reads one validates it.
using Google.Protobuf;

namespace Kv.Server.Routing;

internal static class OpaqueText
{
    public static string Write(byte format, Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            output.WriteUInt32(format);
            write(output);
        }

        return Convert.ToBase64String(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    /// <param name="text">From a caller.</param>
    /// <param name="format">That it has to have.</param>
    /// <param name="name">What the error calls it.</param>
    /// <param name="read">Reads all of it, and throws <see cref="FormatException"/> if it is not valid.</param>
    public static T Read<T>(string text, byte format, string name, Func<CodedInputStream, T> read)
    {
        try
        {
            using var input = new CodedInputStream(Convert.FromBase64String(text));
            Require(input.ReadUInt32() == format);
            T result = read(input);
            Require(input.IsAtEnd);
            return result;
        }
        catch (Exception e) when (e is FormatException or InvalidProtocolBufferException)
        {
            throw GatewayException.Invalid($"the {name} is not as a store has returned it");
        }
    }

    public static void Require(bool holds)
    {
        if (!holds)
        {
            throw new FormatException();
        }
    }
}
