using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Kv.Base;
using Kv.Client;

namespace Kv.Cluster.Tests.Watches;

/// <summary>The rows that the output of <c>kvctl watch</c> adds up to, when it is killed again and again.</summary>
internal sealed class KilledReader(IReadOnlyList<string> seeds, DeterministicRandom random) : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<KvBytes, ulong> _rows = [];

    public int Kills { get; private set; }

    private string[] Arguments => ["watch", "-o", "json", "--cursor-file", _folder["cursor"], "--timeout", "2m"];

    public void Dispose() => _folder.Dispose();

    public async Task RunAndKillAsync()
    {
        using Process kvctl = KvctlProcess.Start(seeds, Arguments);
        Task<string> output = kvctl.StandardOutput.ReadToEndAsync();
        await Task.Delay(random.Next(1_000, 6_000));
        Assert.False(kvctl.HasExited);
        kvctl.Kill();
        Kills++;
        Apply(await output);
    }

    public async Task<Dictionary<KvBytes, ulong>> FinishAsync()
    {
        Apply((await Kvctl.RunAsync(seeds, [.. Arguments, "--once"])).Succeeded().Output);
        return _rows;
    }

    private void Apply(string output)
    {
        foreach (JsonElement line in output.Split('\n').SkipLast(1).Select(text => JsonElement.Parse(text)))
        {
            byte[] Bytes(string name) => line.TryGetProperty(name + "_encoding", out var how) && how.ValueEquals("hex")
                ? Convert.FromHexString(line.GetProperty(name).GetString()![2..])
                : Encoding.UTF8.GetBytes(line.GetProperty(name).GetString()!);
            switch (line.GetProperty("kind").GetString())
            {
                case "put":
                    _rows[Bytes("key")] = line.GetProperty("revision").GetUInt64();
                    break;
                case "delete":
                    _rows.Remove(Bytes("key"));
                    break;
                default:
                    _rows.Keys.Where(new KvRange(Bytes("start"), Bytes("end")).Contains).ToList()
                        .ForEach(key => _rows.Remove(key));
                    break;
            }
        }
    }
}
