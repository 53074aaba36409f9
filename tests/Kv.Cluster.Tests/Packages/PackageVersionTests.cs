using System.IO.Compression;
using System.Xml.Linq;

namespace Kv.Cluster.Tests.Packages;

/// <summary>The companion packages use the client's internals, so they accept only the client of their own version.
/// </summary>
[Long]
public sealed class PackageVersionTests
{
    [Fact]
    public async Task Companions_NameTheirExactClient()
    {
        using var feed = new TemporaryFolder();
        var start = OwnSession.Of("sh", ["-c", $"{Packing.Command} --portable --built '{feed.Path}'"]);

        (int exitCode, string output) = await OwnProcess.RunAsync(start);

        Assert.True(exitCode == 0, output);
        string current = typeof(Client.KvClient).Assembly.GetName().Version!.ToString(fieldCount: 3);
        Assert.Equal(
            Enumerable.Repeat($"[{current}]", 6), Directory.GetFiles(feed.Path).SelectMany(ClientVersionsOf));
    }

    private static string[] ClientVersionsOf(string package)
    {
        using ZipArchive archive = ZipFile.OpenRead(package);
        using Stream nuspec = archive.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open();
        return
        [
            .. XDocument.Load(nuspec).Descendants().Where(one => (string?)one.Attribute("id") == "KvStore.Client")
                .Select(one => one.Attribute("version")!.Value),
        ];
    }
}
