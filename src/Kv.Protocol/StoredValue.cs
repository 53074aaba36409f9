// Owns the header in front of every stored value, so that expiry, compare by revision and watch need no change of
// format.
using System.Buffers.Binary;
using Kv.Base;

namespace Kv.Protocol;

/// <summary>
/// Layout: format (1 byte, = 1), flags (1 byte: 1 = the value ends, 4 = it is under a lease), revision (8 bytes,
/// little-endian), for a value that ends the region time from which on it is dead (8 bytes, microseconds), for a lease
/// its time (4 bytes, milliseconds), payload. A flag that this version does not know is refused, not ignored.
/// </summary>
public static class StoredValue
{
    public const int HeaderBytes = 10;

    /// <summary>Most bytes that a value has after something was appended. Apply computes with it.</summary>
    public const int AppendedBytesMax = 1024 * 1024;

    /// <summary>
    /// Marks an end as the time of a lease, in milliseconds: the value is alive until the log removes it (Expiry law).
    /// </summary>
    public const ulong Lease = 1UL << 63;

    /// <summary>The longest lease: seven days, since its holder renews it. Apply computes with it.</summary>
    public const ulong LeaseMsMax = 7UL * 24 * 3_600 * 1_000;

    private const int ExpiringHeaderBytes = 18;
    private const int LeaseHeaderBytes = 14;

    private const byte Format = 1;
    private const byte Expires = 1;
    private const byte UnderLease = 4;

    public static void Write(Span<byte> destination, ulong revision, ReadOnlySpan<byte> payload)
    {
        destination[0] = Format;
        destination[1] = 0;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[2..], revision);
        payload.CopyTo(destination[HeaderBytes..]);
    }

    /// <summary>
    /// A stored value; <paramref name="expiry"/> is region time in microseconds or a <see cref="Lease"/>, 0 = it does
    /// not end.
    /// </summary>
    public static byte[] Of(ulong revision, ReadOnlySpan<byte> payload, ulong expiry) =>
        Of(revision, payload, suffix: default, expiry);

    /// <summary>The same for a payload in two parts.</summary>
    public static byte[] Of(ulong revision, ReadOnlySpan<byte> payload, ReadOnlySpan<byte> suffix, ulong expiry)
    {
        if (expiry == 0)
        {
            byte[] lasting = new byte[HeaderBytes + payload.Length + suffix.Length];
            Write(lasting, revision, payload);
            suffix.CopyTo(lasting.AsSpan(HeaderBytes + payload.Length));
            return lasting;
        }

        bool isLease = (expiry & Lease) != 0;
        int headerBytes = isLease ? LeaseHeaderBytes : ExpiringHeaderBytes;
        byte[] stored = new byte[headerBytes + payload.Length + suffix.Length];
        stored[0] = Format;
        stored[1] = isLease ? UnderLease : Expires;
        BinaryPrimitives.WriteUInt64LittleEndian(stored.AsSpan(2), revision);
        if (isLease)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(stored.AsSpan(HeaderBytes), (uint)expiry);
        }
        else
        {
            BinaryPrimitives.WriteUInt64LittleEndian(stored.AsSpan(HeaderBytes), expiry);
        }

        payload.CopyTo(stored.AsSpan(headerBytes));
        suffix.CopyTo(stored.AsSpan(headerBytes + payload.Length));
        return stored;
    }

    /// <summary>The same without telling whether it ends.</summary>
    public static ReadOnlySpan<byte> Read(ReadOnlySpan<byte> stored, out ulong revision) =>
        Read(stored, out revision, out _);

    /// <summary>
    /// The payload, pointing into <paramref name="stored"/>, whether or not it is dead by now. Throws
    /// <see cref="MalformedDataException"/> on a foreign header.
    /// </summary>
    /// <param name="stored">With its header.</param>
    /// <param name="revision">Of the write that made it.</param>
    /// <param name="expiry">
    /// Region time from which on it is dead, or a <see cref="Lease"/>; 0 = it does not end.
    /// </param>
    public static ReadOnlySpan<byte> Read(ReadOnlySpan<byte> stored, out ulong revision, out ulong expiry)
    {
        expiry = 0;
        if (stored.Length < HeaderBytes || stored[0] != Format || stored[1] != 0)
        {
            return ReadExpiring(stored, out revision, out expiry);
        }

        revision = BinaryPrimitives.ReadUInt64LittleEndian(stored[2..]);
        return stored[HeaderBytes..];
    }

    private static ReadOnlySpan<byte> ReadExpiring(ReadOnlySpan<byte> stored, out ulong revision, out ulong expiry)
    {
        if (stored.Length >= LeaseHeaderBytes && stored[0] == Format && stored[1] == UnderLease)
        {
            revision = BinaryPrimitives.ReadUInt64LittleEndian(stored[2..]);
            expiry = Lease | BinaryPrimitives.ReadUInt32LittleEndian(stored[HeaderBytes..]);
            return stored[LeaseHeaderBytes..];
        }

        if (stored.Length < ExpiringHeaderBytes || stored[0] != Format || stored[1] != Expires)
        {
            throw new MalformedDataException("a stored value has a header that this version does not know");
        }

        revision = BinaryPrimitives.ReadUInt64LittleEndian(stored[2..]);
        expiry = BinaryPrimitives.ReadUInt64LittleEndian(stored[HeaderBytes..]);
        return stored[ExpiringHeaderBytes..];
    }
}
