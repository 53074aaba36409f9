using System.CommandLine;
using System.Diagnostics;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Completion;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

public sealed class CompletionTests
{
    private readonly CtlRun _ctl = new();

    [Theory]
    [InlineData("sc", "scan scheduler")]
    [InlineData("store s", "show")]
    [InlineData("--output json region tr", "transfer-leader")]
    [InlineData("put --exp", "--expect-value --expect-revision --expect-absent")]
    [InlineData("put k --se", "--seeds")]
    [InlineData("store list -o ", "table json plain")]
    [InlineData("store list --output=p", "--output=plain")]
    [InlineData("import --notation t", "text")]
    [InlineData("placement rules set --clear le", "leaders-prefer")]
    [InlineData("store limit --peer-moves ", "default")]
    [InlineData("completion ", "bash zsh fish powershell")]
    [InlineData("import ", ":path")]
    [InlineData("import rows --resume ", ":path")]
    [InlineData("put k --file ", ":path")]
    [InlineData("debug verify /da", ":path")]
    [InlineData("get --ca ", ":path")]
    [InlineData("cert ", "ca store client")]
    [InlineData("get ", "")]
    [InlineData("get -- -", "")]
    [InlineData("store list mo", "")]
    [InlineData("comp", "completion")]
    public async Task Complete_WhatTheCommandLineKnows_NeedsNoCluster(string line, string expected)
    {
        Assert.Equal(expected, string.Join(' ', await CompleteAsync(line)));
        Assert.Null(_ctl.Connection);
    }

    [Theory]
    [InlineData("store show --store ", "1 12 2")]
    [InlineData("store drain --store=1", "--store=1 --store=12")]
    [InlineData("unsafe recover --failed-stores 1,", "1,1 1,12 1,2")]
    [InlineData("region transfer-leader 7 12", "12")]
    [InlineData("region show 7", "7 71")]
    [InlineData("region merge --region 7 --into 71", "71")]
    [InlineData("explain region ", "7 71 100")]
    public async Task Complete_Ids_AreThoseOfTheCluster(string line, string expected)
    {
        MakeUpCluster();

        Assert.Equal(expected, string.Join(' ', await CompleteAsync(line)));
    }

    [Fact]
    public async Task Complete_Ids_SayWhatTheyAre_AndComeFromTheSeedsOfTheLine()
    {
        MakeUpCluster();

        CtlResult result = await _ctl.RunAsync(
            "complete", "--", "--seeds", "127.0.0.1:7411", "explain", "region", "71");

        Assert.Equal("71\tapple to the last\n", result.Output);
        Assert.Equal(["127.0.0.1:7411"], _ctl.Connection!.Seeds);
    }

    /// <summary>A prompt is no place for errors.</summary>
    [Fact]
    public async Task Complete_WithoutACluster_SuggestsNothing()
    {
        CtlResult result = await _ctl.RunAsync("complete", "--", "store", "show", "--store", "");

        Assert.Equal(("", "", 0), (result.Output, result.Error, result.ExitCode));
    }

    /// <summary>Whoever adds an id says in <see cref="ValueKinds"/> what it is the id of.</summary>
    [Fact]
    public void EveryId_HasAKind()
    {
        var unknown = new List<string>();
        Look(CtlCommandLine.Build(CtlRun.Bare));
        Assert.Empty(unknown);

        void Look(Command command)
        {
            unknown.AddRange(command.Options.Where(static option => ValueKinds.IsId(option.ValueType))
                .Where(static option => ValueKinds.Of(option) == ValueKind.Free)
                .Select(option => $"{command.Name} {option.Name}"));
            unknown.AddRange(command.Arguments.Where(static argument => ValueKinds.IsId(argument.ValueType))
                .Where(static argument => ValueKinds.Of(argument) == ValueKind.Free)
                .Select(argument => $"{command.Name} {argument.Name}"));
            foreach (Command next in command.Subcommands)
            {
                Look(next);
            }
        }
    }

    /// <summary>The scripts in the shells themselves, calling the program.</summary>
    [Theory]
    [InlineData("store sh", "show")]
    [InlineData("get k --output=js", "json")]
    [InlineData("import roo", "root file")]
    [Sweep(QuickRows = 1)]
    public async Task Script_InBash_CompletesTheLine(string line, string expected)
    {
        const string Ask = """
            PATH=$1:$PATH; source <(kvctl completion bash); compopt() { :; }
            COMP_LINE="kvctl $2" COMP_POINT=$((6 + ${#2})) COMP_WORDS=(kvctl ${2//=/ = })
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _kvctl kvctl; printf '%s\n' "${COMPREPLY[@]}"
            """;

        Assert.Equal(expected, await RunShellAsync("bash", "-c", Ask, "bash", AppContext.BaseDirectory, line));
    }

    [Theory]
    [InlineData("store sh", "show\tShows a store's details, and explains its state.")]
    [InlineData("get k -o js", "json")]
    [InlineData("import roo", "root file")]
    [Sweep(QuickRows = 1)]
    public async Task Script_InFish_CompletesTheLine(string line, string expected)
    {
        const string Ask = """set PATH $argv[1] $PATH; kvctl completion fish | source; complete -C "kvctl $argv[2]" """;

        Assert.Equal(expected, await RunShellAsync("fish", "-c", Ask, AppContext.BaseDirectory, line));
    }

    private static async Task<string> RunShellAsync(string shell, params string[] args)
    {
        string folder = Directory.CreateTempSubdirectory("kvctl-shell-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder, "root file"), "", TestContext.Current.CancellationToken);
            using var process = TestScope.Start(
                new ProcessStartInfo(shell, args) { RedirectStandardOutput = true, WorkingDirectory = folder });
            string output = await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
            await process.WaitForExitAsync(TestContext.Current.CancellationToken);
            return output.TrimEnd();
        }
        catch (System.ComponentModel.Win32Exception)
        {
            OptionalTool.Require(isPresent: false, $"{shell} is not installed");
            throw;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private void MakeUpCluster()
    {
        _ctl.Administration.Answer(AdminMethods.StoreList, static _ => new StoreListResponse
        {
            Stores =
            {
                new StoreStatus { Store = new StoreInfo { Id = 1 } },
                new StoreStatus { Store = new StoreInfo { Id = 12 } },
                new StoreStatus { Store = new StoreInfo { Id = 2 } },
            },
        });
        _ctl.Administration.Answer(AdminMethods.RegionList, static request => request.StartKey.IsEmpty
            ? new RegionListResponse
            {
                Regions = { Region(7, "", "apple"), Region(71, "apple", "") },
                More = true,
                NextKey = ByteString.CopyFromUtf8("pear"),
            }
            : new RegionListResponse { Regions = { Region(100, "pear", "") } });
    }

    private static RegionStatus Region(ulong id, string start, string end) => new()
    {
        Region = new Region
        {
            Id = id,
            StartKey = ByteString.CopyFromUtf8(start),
            EndKey = ByteString.CopyFromUtf8(end),
        },
    };

    private async Task<string[]> CompleteAsync(string line)
    {
        CtlResult result = await _ctl.RunAsync(["complete", "--", .. line.Split(' ')]);
        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        return [.. result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static suggestion => suggestion.Split('\t')[0])];
    }
}
