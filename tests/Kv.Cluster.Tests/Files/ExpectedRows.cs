using System.Buffers;
using System.Text;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;

namespace Kv.Cluster.Tests.Files;

internal static class ExpectedRows
{
    /// <summary>The lines of a fixture's export, with the encodings that today's export names.</summary>
    public static string[] Read(string path) => [.. File.ReadLines(path).Select(static line =>
    {
        Assert.True(RowJson.TryParse(Encoding.UTF8.GetBytes(line), out KeyValueRow row, out string? error), error);
        var written = new ArrayBufferWriter<byte>();
        RowJson.Write(written, row);
        return Encoding.UTF8.GetString(written.WrittenSpan[..^1]);
    })];
}
