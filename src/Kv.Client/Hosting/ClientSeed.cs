namespace Kv.Client.Hosting;

/// <summary>
/// Where randomness enters a client. What tells sessions apart need not be secret, so no library for encryption is
/// loaded for it: that takes a sixth of the time of a short program. And a new GUID takes its bits from the kernel,
/// which reseeds in the clone of a virtual machine, whereas that library's state is cloned with the process.
/// </summary>
internal static class ClientSeed
{
    public const int Bytes = 32;

    public static ulong NextUInt64()
    {
        Span<byte> bytes = stackalloc byte[Bytes / 2];
        FillGuid(bytes);

        // The six fixed bits of a GUID are at different places of its halves.
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes[sizeof(ulong)..]);
    }

    public static void Fill(Span<byte> seed)
    {
        FillGuid(seed);
        FillGuid(seed[(Bytes / 2)..]);
    }

    private static void FillGuid(Span<byte> bytes)
    {
#pragma warning disable RS0030 // This is the seam.
        bool isFilled = Guid.NewGuid().TryWriteBytes(bytes);
#pragma warning restore RS0030
        System.Diagnostics.Debug.Assert(isFilled);
    }
}
