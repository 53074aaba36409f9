using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Standby;

/// <summary>The commands of docs/operate/standby.md, on two clusters with client certificates and users.</summary>
[Long]
public sealed class StandbyPageTests
{
    [Theory]
    [InlineData("B", "after", "The site is gone")]
    [InlineData("A", "after", "The site is gone", "The way back")]
    [InlineData("A", "after", "We are moving to another site", "The way back")]
    [InlineData("A", "after", "An interrupted switchover")]
    [InlineData("B", "before", "Go back to 14:07:31")]
    [InlineData("A", "after", "A drill")]
    [InlineData("B", "after", "A drill", "We are moving to another site")]
    public async Task Accident_EndsWithTheExpectedValue(string writable, string expected, params string[] titles)
    {
        using var folder = new TemporaryFolder();
        await using TestCluster first = await StartAsync(folder["A"]);
        await using TestCluster second = await StartAsync(folder["B"]);
        await using var shell = new TypedShell(folder.Path, new Dictionary<string, string>
        {
            ["A"] = first.Seeds[0],
            ["B"] = second.Seeds[0],
            ["PATH"] = $"{Path.GetDirectoryName(Programs.KvCtl)}:{Environment.GetEnvironmentVariable("PATH")}",
        });
        string anySite = titles is ["Go back to 14:07:31"] ? "--any-site" : "";
        await File.WriteAllTextAsync(folder["commands"], $$"""
            for name in A B; do
              admin="--seeds ${!name} --ca $name/ca.crt --cert $name/admin.crt --key $name/admin.key"
              kvctl user add admin --certificate admin --role admin $admin
              kvctl access mode on $admin
            done
            steps() { kvctl standby status $(site B admin) -o json | grep -oP 'steps_sent": \K\d+'; }
            send() {
              for turn in 1 2; do
                local sent=$(steps)
                kvctl put order $1 $(site A admin)
                until [ $(steps) -gt $sent ]; do sleep 0.2; done
              done
            }
            {{Blocks("Set it up")}}
            send before
            time=$(date -u +%FT%T.%3NZ)
            send after
            {{string.Concat(titles.Select(Blocks)).Replace("2027-01-05T14:07:31Z", "$time")}}
            kvctl put next order $(site {{writable}} admin) {{anySite}}
            kvctl get order $(site {{writable}} admin) {{anySite}} >value
            kill $(jobs -p) || true
            wait

            """);

        await shell.TypeAsync("bash -euo pipefail ./commands </dev/null");
        await shell.RunAsync();

        Assert.Equal(expected, (await File.ReadAllTextAsync(folder["value"])).Trim());
    }

    private static async Task<TestCluster> StartAsync(string certificates)
    {
        foreach (string[] kind in (string[][])[["ca"], ["store", "127.0.0.1"], ["client", "admin"]])
        {
            (await Kvctl.RunAsync(["127.0.0.1:1"], ["cert", .. kind, "--dir", certificates])).Succeeded();
        }

        (string ca, string store) = ($"{certificates}/ca.crt", $"{certificates}/127.0.0.1");
        TestCluster cluster = TestCluster.Prepare(
            1, "--tls-ca", ca, "--tls-cert", $"{store}.crt", "--tls-key", $"{store}.key",
            "--set", "tls.clients=certificate");
        cluster.Cluster.Tls = new Client.KvTlsOptions
        {
            CaFile = ca,
            CertificateFile = $"{certificates}/admin.crt",
            KeyFile = $"{certificates}/admin.key",
        };
        await cluster.FoundAsync(regions: 2);
        return cluster;
    }

    private static string Blocks(string title)
    {
        string page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/operate/standby.md");
        string section = page.Split($"\n## {title}\n")[1].Split("\n## ")[0];
        List<string> blocks = [.. Regex.Matches(section, "(?s)```bash\n(.*?)```").Select(one => one.Groups[1].Value)];
        if (title == "The way back")
        {
            // Its first step refers to that section.
            blocks.Insert(1, Blocks("Lost writes"));
        }

        return string.Concat(blocks);
    }
}
