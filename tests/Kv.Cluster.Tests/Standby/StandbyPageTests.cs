using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Standby;

/// <summary>The commands of docs/operate/standby.md, on two clusters with access control.</summary>
[Long]
public sealed class StandbyPageTests
{
    [Theory]
    [InlineData("The site is gone", "after")]
    [InlineData("We are moving to another site", "after")]
    [InlineData("Go back to 14:07:31", "before")]
    public async Task Accident_EndsWithTheExpectedValue(string title, string expected)
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await using var shell = new TypedShell(folder.Path, new Dictionary<string, string>
        {
            ["A"] = sites.PrimarySeeds,
            ["B"] = sites.Standby.Seeds[0],
            ["PATH"] = $"{Path.GetDirectoryName(Programs.KvCtl)}:{Environment.GetEnvironmentVariable("PATH")}",
        });
        await File.WriteAllTextAsync(folder["commands"], $$"""
            for site in a=$A b=$B; do
              kvctl user add ann --role admin --seeds ${site#*=} >${site%=*}-admin.token
              kvctl access mode on --seeds ${site#*=} --token-file ${site%=*}-admin.token
            done
            steps() { kvctl standby status -o json | grep -oP 'steps_sent": \K\d+'; }
            send() {
              for turn in 1 2; do
                local sent=$(steps)
                kvctl put order $1 --seeds $A --token-file a-admin.token
                until [ $(steps) -gt $sent ]; do sleep 0.2; done
              done
            }
            {{Blocks("Set it up")}}
            send before
            time=$(date -u +%FT%T.%3NZ)
            send after
            {{Blocks(title).Replace("2027-01-05T14:07:31Z", "$time")}}
            kvctl get order >value
            kill $(jobs -p) || true
            wait

            """);

        await shell.TypeAsync("bash -euo pipefail ./commands </dev/null");
        await shell.RunAsync();

        Assert.Equal(expected, (await File.ReadAllTextAsync(folder["value"])).Trim());
    }

    private static string Blocks(string title)
    {
        string page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/operate/standby.md");
        string section = page.Split($"\n## {title}\n")[1].Split("\n## ")[0];
        return string.Concat(Regex.Matches(section, "(?s)```bash\n(.*?)```").Select(block => block.Groups[1].Value));
    }
}
