using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

/// <summary>Schedulers, settings and rules.</summary>
public sealed class PlacementCommandTests
{
    private readonly CtlRun _ctl = new();
    private readonly GetRulesResponse _rules = new()
    {
        Rules = new Rules
        {
            SpreadBy = { "zone", "host" },
            Required = { ["disk"] = "ssd" },
            LeadersPrefer = { ["zone"] = "a" },
        },
        Check = new RulesCheck { Regions = 12 },
    };

    private SetRulesRequest? _set;

    public PlacementCommandTests()
    {
        _ctl.Administration.Answer(AdminMethods.GetRules, request => new GetRulesResponse
        {
            Rules = _rules.Rules.Clone(),
            Check = request.Check ? _rules.Check : null,
        });
        _ctl.Administration.Answer(AdminMethods.SetRules, request =>
        {
            _set = request;
            var check = new RulesCheck { Warnings = { "no zone b" } };
            return new SetRulesResponse { Rules = request.Rules, Check = check };
        });
        _ctl.Administration.Answer(AdminMethods.SchedulerList, static _ => new SchedulerListResponse
        {
            Schedulers =
            {
                new SchedulerStatus
                {
                    Name = "balance-peers", Does = "evens peers out", State = "all is even", Open = 2, Begun = 1_234,
                    Settings = { "placement.peerMovesMax" },
                },
                new SchedulerStatus { Name = "merge", Does = "joins small regions", Paused = true },
            },
        });
        _ctl.Administration.Answer(AdminMethods.ConfigShow, static request => new ConfigShowResponse
        {
            Values =
            {
                new ConfigValue
                {
                    Name = "placement.peerMovesMax", Value = "4", Help = "moves", Set = true, Started = "8",
                },
                new ConfigValue { Name = "placement.storeDownMs", Value = "600000", Help = "silence" },
            },
            Changes =
            {
                request.History
                    ? [new ConfigChange { Name = "placement.peerMovesMax", Before = "4", UnixMs = 1_700_000_000_000 }]
                    : [],
            },
        });
    }

    [Fact]
    public async Task SchedulerList_ShowsWhatEachDoes()
    {
        Assert.Equal(
            "balance-peers\tfalse\t2\t1234\tall is even\tevens peers out\nmerge\ttrue\t0\t0\t-\tjoins small regions\n",
            (await _ctl.RunAsync("scheduler", "list")).Output);
        Assert.Contains(
            "does now", (await _ctl.RunAsync("scheduler", "list", "-o", "table")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pause merge", false, false)]
    [InlineData("resume merge", true, false)]
    [InlineData("pause merge --dry-run", false, true)]
    public async Task SchedulerPauseAndResume_SayWhatShallBe(string line, bool isResume, bool isDryRun)
    {
        PauseSchedulerRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.PauseScheduler, request =>
        {
            sent = request;
            return new PauseSchedulerResponse { Scheduler = new SchedulerStatus { Name = request.Name } };
        });

        CtlResult result = await _ctl.RunAsync(["scheduler", .. line.Split(' ')]);

        Assert.Equal(new PauseSchedulerRequest { Name = "merge", Resume = isResume, DryRun = isDryRun }, sent);
        string done = isDryRun ? "false" : "true";
        Assert.StartsWith($"done\t{done}\nmerge\t", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SchedulerConfig_ShowsOnlyItsSettings()
    {
        JsonElement json = JsonDocument.Parse(
            (await _ctl.RunAsync("scheduler", "config", "balance-peers", "-o", "json")).Output).RootElement;

        Assert.Equal(
            ["placement.peerMovesMax"],
            json.GetProperty("values").EnumerateArray().Select(static value => value.GetProperty("name").GetString()));
        (await _ctl.RunAsync("scheduler", "config", "balance")).FailedWith(1, "'balance'", "balance-peers, merge");
    }

    [Fact]
    public async Task ConfigShow_ShowsValues_OrWhatWasChanged()
    {
        Assert.Equal(
            "placement.peerMovesMax\t4\ttrue\t8\tmoves\nplacement.storeDownMs\t600000\tfalse\t-\tsilence\n",
            (await _ctl.RunAsync("config", "show")).Output);
        Assert.Equal(
            "1700000000000\tplacement.peerMovesMax\t4\t-\n",
            (await _ctl.RunAsync("config", "show", "--history")).Output);
        string table = (await _ctl.RunAsync("config", "show", "--history", "-o", "table")).Output;
        Assert.Contains("2023-11-14 22:13:20 UTC", table, StringComparison.Ordinal);
        Assert.Contains("taken back", table, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConfigSetAndReset_SendTheValue_OrNone()
    {
        ConfigSetRequest? sent = null;
        _ctl.Administration.Answer(AdminMethods.ConfigSet, request =>
        {
            sent = request;
            return new ConfigSetResponse { Value = new ConfigValue { Name = request.Name, Value = "7" } };
        });

        Assert.Equal("done\ttrue\na.b\t7\tfalse\t-\t\n", (await _ctl.RunAsync("config", "set", "a.b", "7")).Output);
        Assert.Equal(new ConfigSetRequest { Name = "a.b", Value = "7" }, sent);
        await _ctl.RunAsync("config", "reset", "a.b", "--dry-run");
        Assert.Equal(new ConfigSetRequest { Name = "a.b", DryRun = true }, sent);
        sent = null;
        (await _ctl.RunAsync("config", "set", "a.b", "")).FailedWith(2, "config reset");
        (await _ctl.RunAsync("config", "set", "a.b")).FailedWith(2, "'set'");
        Assert.Null(sent);
        _ctl.Administration.Answer(
            AdminMethods.ConfigSet, _ => throw new KvInvalidRequestException("", "a.b: 7 is above 5"));
        (await _ctl.RunAsync("config", "set", "a.b", "7")).FailedWith(2, "above 5");
    }

    [Fact]
    public async Task RulesShow_IsTheRules() => Assert.Equal(
        "spread_by\tzone,host\nrequired\tdisk=ssd\nleaders_prefer\tzone=a\n",
        (await _ctl.RunAsync("placement", "rules", "show")).Output);

    [Fact]
    public async Task RulesSet_KeepsWhatIsNotNamed()
    {
        CtlResult result = await _ctl.RunAsync(
            "placement", "rules", "set", "--spread-by", "zone,rack,host", "--require", "net=fast", "disk=");

        var rules = new Rules
        {
            SpreadBy = { "zone", "rack", "host" },
            Required = { ["net"] = "fast" },
            LeadersPrefer = { ["zone"] = "a" },
        };
        Assert.Equal(new SetRulesRequest { Rules = rules }, _set);
        Assert.StartsWith("done\ttrue\nspread_by\tzone,rack,host\n", result.Output, StringComparison.Ordinal);
        Assert.EndsWith("warnings\tno zone b\n", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RulesSet_ClearsWholeRulesBeforeItSets()
    {
        await _ctl.RunAsync(
            "placement", "rules", "set", "--leaders-prefer", "rack=r1", "--clear", "spread-by", "leaders-prefer",
                "--dry-run");

        var rules = new Rules { Required = { ["disk"] = "ssd" }, LeadersPrefer = { ["rack"] = "r1" } };
        Assert.Equal(new SetRulesRequest { Rules = rules, DryRun = true }, _set);
    }

    [Theory]
    [InlineData("", "set needs --spread-by, --require, --leaders-prefer or --clear")]
    [InlineData("--dry-run", "set needs --spread-by")]
    [InlineData("--spread-by zone=a", "--spread-by: 'zone=a' is not a label name")]
    [InlineData("--spread-by zone,zone", "'zone' is named twice")]
    [InlineData("--require ssd", "'ssd' is not a label")]
    [InlineData("--clear everything", "'everything'")]
    public async Task RulesSet_WrongCommandLine_IsRefusedByName(string line, string part)
    {
        string[] options = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        (await _ctl.RunAsync(["placement", "rules", "set", .. options])).FailedWith(2, part);
        Assert.Null(_set);
    }

    [Theory]
    [InlineData(0, 0, 0, 0)]
    [InlineData(3, 3, 0, 0)]
    [InlineData(3, 2, 0, 1)]
    [InlineData(0, 0, 1, 1)]
    public async Task RulesCheck_FailsWhenARuleCouldBeKept(uint shared, uint unavoidable, uint misplaced, int exitCode)
    {
        _rules.Check.SharedPlace = shared;
        _rules.Check.Unavoidable = unavoidable;
        _rules.Check.Misplaced = misplaced;
        _rules.Check.LeadersElsewhere = 1;
        _rules.Check.Examples.AddRange(["region 4 has two peers in zone a", "region 5 too"]);

        CtlResult result = await _ctl.RunAsync("placement", "rules", "check", "-o", "table");

        Assert.Equal(exitCode, result.ExitCode);
        Assert.Equal(exitCode == 0, result.Error.Length == 0);
        Assert.Matches("examples +region 4 has two peers in zone a\n +region 5 too\n", result.Output);
    }
}
