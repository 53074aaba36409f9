using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Kv.Cluster.Tests.Files;

/// <summary>
/// The folder of a store that has stopped, with tables, write-ahead log and raft log; tests damage copies of it. Keys
/// of digits lie in one region, keys of letters in the next.
/// </summary>
public sealed class StoppedStore : IAsyncLifetime
{
    private const int Rows = 4_000;

    private TestCluster? _cluster;

    public string Folder => Path.Combine(_cluster!.Cluster.Folder, "store1");

    public ValueTask InitializeAsync() => TestScope.StartFixtureAsync(FillAndStopAsync);

    private async Task FillAndStopAsync()
    {
        _cluster = await TestCluster.StartAsync(1, 4, "--set", "log.segmentBytes=1MiB");
        var rows = new StringBuilder();
        for (int i = 0; i < Rows; i++)
        {
            string key = i < Rows / 2 ? $"{i:d6}" : $"k{i:d6}";
            string value = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(key)));
            rows.Append(JsonSerializer.Serialize(new { key, value = value + value })).Append('\n');
        }

        (await Kvctl.RunAsync(_cluster.Seeds, Encoding.UTF8.GetBytes(rows.ToString()), "import", "-"))
            .Succeeded();

        // A start makes tables of what the write-ahead log holds.
        await StopAsync();
        _cluster.Start(0);
        await _cluster.WaitReadyAsync();
        for (int i = 0; i < 20; i++)
        {
            (await Kvctl.RunAsync(_cluster.Seeds, "put", $"late{i}", "value")).Succeeded();
        }

        await StopAsync();
    }

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>A copy that the caller may damage.</summary>
    public string CopyTo(string target)
    {
        foreach (string file in Directory.EnumerateFiles(Folder, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(Folder, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        return target;
    }

    private async Task StopAsync() => Assert.Empty(await _cluster!.Cluster.StopAsync(Timeout.InfiniteTimeSpan));
}
