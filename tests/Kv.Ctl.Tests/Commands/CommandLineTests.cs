using Kv.Ctl.Commands;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Commands;

public sealed class CommandLineTests
{
    private readonly CtlRun _ctl = new();

    [Theory]
    [InlineData("", "kvctl --help")]
    [InlineData("frobnicate", "'frobnicate'")]
    [InlineData("get", "kvctl get --help")]
    [InlineData("region show", "kvctl region show --help")]
    [InlineData("region show x", "region: 'x' is not an id")]
    [InlineData("exists a b", "'b'")]
    [InlineData("get a --output xml", "'xml'")]
    [InlineData("debug log-level loud", "'loud' is not one of trace, debug, info, warn, error")]
    [InlineData("placement rules set --clear require nothing", "'nothing' is not one of")]
    [InlineData("get a --timeout soon", "--timeout: 'soon'")]
    [InlineData("get a --seeds localhost", "seed 'localhost'")]
    [InlineData("get a --seeds ,", "no seed")]
    [InlineData("scan --limit -1", "--limit: '-1'")]
    [InlineData("import f --concurrency 0", "--concurrency: '0'")]
    [InlineData("du --separator text:", "--separator: it is empty")]
    [InlineData("cluster init", "--founders")]
    [InlineData("cluster init --founders a:1,b:2", "2 stores")]
    [InlineData("cluster init --founders a:1,a:1,b:2", "each once")]
    [InlineData("cluster init --founders here", "initial store 'here'")]
    [InlineData("cluster init --founders a:1 --split-key 0xq", "--split-key: '0xq'")]
    [InlineData("playground --stores 2", "odd number")]
    [InlineData("export - --resume", "standard output")]
    public async Task WrongUsage_IsOneLineWithAHintAndExitCode2(string line, string part)
    {
        CtlResult result = await _ctl.RunAsync(line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        result.FailedWith(2, part, "--help'");
        Assert.Equal("", result.Output);
        Assert.Null(_ctl.Connection);
    }

    [Theory]
    [InlineData("debug log-level WARN", "level", "warn")]
    [InlineData("access mode On", "mode", "on")]
    [InlineData("role grant r READ --all", "right", "read")]
    [InlineData("completion Bash", "shell", "bash")]
    public void Choice_MayHaveAnyCase(string line, string name, string choice)
    {
        System.CommandLine.ParseResult parsed = CtlCommandLine.Build(CtlRun.Bare).Parse(line);

        Assert.Empty(parsed.Errors);
        Assert.Equal(choice, parsed.GetValue<string>(name));
    }

    [Fact]
    public async Task ChoiceOfAnOption_MayHaveAnyCase()
    {
        CtlResult result = await _ctl.RunAsync("import", "-", "--notation", "TEXT", "-o", " JSON");

        Assert.Equal(0, result.ExitCode);
        Assert.StartsWith("{", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_OfEachCommand_DescribesItself()
    {
        string root = (await _ctl.RunAsync("--help")).Output;
        foreach (string command in (string[])
            ["put", "get", "delete", "scan", "import", "export", "cluster init", "cluster status", "store list",
                "store show", "store label", "store remove", "region list", "region show", "region transfer-leader",
                "region move-peer", "region scatter", "operator list", "operator add split", "scheduler config",
                "placement rules set", "hot keys", "config set", "explain region", "playground"])
        {
            Assert.Contains(command.Split(' ')[0], root, StringComparison.Ordinal);
            CtlResult help = await _ctl.RunAsync([.. command.Split(' '), "--help"]);
            Assert.Equal(0, help.ExitCode);
            Assert.Contains("Usage:", help.Output, StringComparison.Ordinal);
            Assert.Contains("--seeds", help.Output, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("add")]
    [InlineData("backup")]
    [InlineData("import")]
    [InlineData("sequence next")]
    [InlineData("cert ca")]
    public async Task Help_NamesEachDefaultOnce_AsItIsTyped(string command)
    {
        CtlResult help = await _ctl.RunAsync([.. command.Split(' '), "--help"]);

        Assert.Contains($" {command} ", help.Output, StringComparison.Ordinal);
        Assert.Contains("10s,", help.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("[default:", help.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("list")]
    [InlineData("verify")]
    public async Task Help_OfASubcommand_ShowsOnlyItsOwnArguments(string name)
    {
        string help = (await _ctl.RunAsync("backup", name, "--help")).Output;

        Assert.Contains($" backup {name} <dir> [options]", help, StringComparison.Ordinal);
        Assert.DoesNotContain("must be empty", help, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Seeds_AreTheOptionElseTheVariableElseTheDefault()
    {
        await _ctl.RunAsync("get", "a");
        Assert.Equal([GlobalOptions.DefaultSeed], _ctl.Connection!.Seeds);
        Assert.Equal(TimeSpan.FromSeconds(10), _ctl.Connection.Timeout);

        _ctl.Variables["KVCTL_SEEDS"] = "one:1,two:2";
        await _ctl.RunAsync("get", "a");
        Assert.Equal(["one:1", "two:2"], _ctl.Connection.Seeds);

        await _ctl.RunAsync("get", "a", "-s", "three:3, [::1]:4", "--timeout", "2s");
        Assert.Equal(["three:3", "[::1]:4"], _ctl.Connection.Seeds);
        Assert.Equal(TimeSpan.FromSeconds(2), _ctl.Connection.Timeout);

        _ctl.Variables["KVCTL_SEEDS"] = "nonsense";
        (await _ctl.RunAsync("get", "a")).FailedWith(2, "'nonsense'");
    }

    [Fact]
    public async Task Output_WithoutTheOption_IsATableOnlyOnATerminal()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        Assert.Equal("a\t1\n", (await _ctl.RunAsync("scan")).Output);

        _ctl.IsOutputTerminal = true;
        Assert.Contains("key", (await _ctl.RunAsync("scan")).Output, StringComparison.Ordinal);
    }
}
