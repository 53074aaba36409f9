using Kv.Recovery.Data;

namespace Kv.Ctl.Transfer;

/// <summary>A good row of an import, and the line that it begins in.</summary>
internal readonly record struct ImportLine(long Line, KeyValueRow Row)
{
    public int Bytes => Row.Key.Length + Row.Value.Length;

    public static int BytesOf(ReadOnlySpan<ImportLine> lines)
    {
        int bytes = 0;
        foreach (ref readonly ImportLine line in lines)
        {
            bytes += line.Bytes;
        }

        return bytes;
    }
}
