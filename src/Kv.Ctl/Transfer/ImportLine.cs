using Kv.Ctl.Data;

namespace Kv.Ctl.Transfer;

/// <summary>A good row of an import, and the line that it begins in.</summary>
internal readonly record struct ImportLine(long Line, KeyValueRow Row)
{
    public int Bytes => Row.Key.Length + Row.Value.Length;

    /// <summary>A sequence takes calls of its own.</summary>
    public bool FitsBatch => Row is { IsAbsent: false, Sequence: null };

    /// <summary>The same line, with its key and value at the start of <paramref name="memory"/>.</summary>
    public ImportLine CopyTo(Memory<byte> memory)
    {
        Memory<byte> key = memory[..Row.Key.Length];
        Memory<byte> value = memory[Row.Key.Length..Bytes];
        Row.Key.CopyTo(key);
        Row.Value.CopyTo(value);
        return this with { Row = Row with { Key = key, Value = value } };
    }
}
