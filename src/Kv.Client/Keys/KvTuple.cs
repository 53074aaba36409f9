using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Keys made of several values, in FoundationDB's tuple encoding. They sort by their first value, then by the second,
/// and so on. Values of different types sort in this order: null, bytes, strings, integers, doubles, booleans, GUIDs.
/// </summary>
public static class KvTuple
{
    /// <summary>Encodes values as a key.</summary>
    /// <param name="values">
    /// Each is null, bytes as for a <see cref="KvBytes"/>, a string, an integer of up to 64 bits, a double, a boolean
    /// or a <see cref="Guid"/>. An enum becomes its number. A time or a date becomes its microseconds since 1970 in
    /// UTC, and a duration or a time of day its microseconds. A null array stands for one null.
    /// </param>
    /// <returns>The key.</returns>
    /// <exception cref="ArgumentException">A value has another type.</exception>
    public static byte[] Pack(params object?[]? values) => TupleWriter.Write(values ?? [null]);

    /// <summary>Decodes a key.</summary>
    /// <param name="key">A key that <see cref="Pack"/> has made.</param>
    /// <returns>
    /// The values. Bytes are a byte array. An integer is a <see cref="long"/>, or above that a <see cref="ulong"/>.
    /// </returns>
    /// <exception cref="FormatException">The key is not a tuple of the supported types.</exception>
    public static IReadOnlyList<object?> Unpack(KvBytes key) => new TupleReader(key.NotNull().Span).ReadAll();

    /// <summary>
    /// Creates the range of all longer tuples that begin with these values. A plain prefix would also match tuples
    /// whose string continues with a zero byte.
    /// </summary>
    /// <param name="values">The first values, as for <see cref="Pack"/>.</param>
    /// <returns>The range, which does not contain the tuple of these values itself.</returns>
    public static KvRange Range(params object?[]? values)
    {
        byte[] prefix = Pack(values);

        // Without values the start stays empty, so that a range delete rejects it like an empty prefix.
        return new KvRange(prefix.Length == 0 ? prefix : [.. prefix, 0x00], (byte[])[.. prefix, 0xFF]);
    }
}
