namespace Kv.Client.Core;

/// <summary>The first byte of a value in a tuple, as FoundationDB defines it.</summary>
internal static class TupleCode
{
    public const byte Null = 0x00;
    public const byte Bytes = 0x01;
    public const byte Text = 0x02;

    /// <summary>An integer of n bytes has this code plus n; a negative one, minus n.</summary>
    public const byte Zero = 0x14;

    public const byte Double = 0x21;
    public const byte False = 0x26;
    public const byte True = 0x27;
    public const byte Guid = 0x30;

    /// <summary>Follows a zero byte that does not end its bytes or text.</summary>
    public const byte Escape = 0xFF;

    public const ulong SignBit = 1UL << 63;
}
