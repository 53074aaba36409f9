using System.Formats.Tar;
using System.IO.Compression;

namespace Kv.Harness;

/// <summary>Fixtures that are kept as <c>.tar.gz</c> files.</summary>
internal static class Archive
{
    public static async Task ExtractAsync(string path, string directory)
    {
        await using FileStream packed = File.OpenRead(path);
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(
            unpacked, directory, overwriteFiles: false, TestContext.Current.CancellationToken);
    }
}
