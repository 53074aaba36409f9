using System.Text.Json;
using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Recovery.Backup.Schedule;
using Kv.Recovery.Text;

namespace Kv.Ctl.Tests.Archive;

public sealed class ArchiveReadTests : IDisposable
{
    private readonly MadeUpArchive _archive = new();

    public ArchiveReadTests()
    {
        _archive.Step();
        _archive.Point();
    }

    public void Dispose() => _archive.Dispose();

    [Fact]
    [Seeded]
    public async Task ScanAndFeed_GiveTheRowsOfEachStep_AlsoAfterMerges()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        Dictionary<string, string> states = [];
        for (int step = 0; step < 30; step++)
        {
            IEnumerable<string> keys = Enumerable.Range(0, 4).Select(_ => $"k{random.Next(10)}").Distinct();
            List<string> changes = [.. keys.Select(key => random.Chance(0.3) ? key : $"{key}=v{step}")];
            changes.AddRange(random.Chance(0.2) ? [$"k{random.Next(5)}..k{random.Next(5, 10)}"] : []);
            states.Add(_archive.Step([.. changes]), _archive.Rows);
            if (random.Chance(0.1))
            {
                _archive.Point();
            }
        }

        _archive.Review();

        Assert.InRange(_archive.StepFiles.Length, 2, 20);
        Dictionary<string, string> fed = Apply(await ReadAsync("feed", "--at", states.Keys.First()));
        foreach ((string time, string rows) in states)
        {
            Assert.Equal(rows, await ReadAsync("scan", "--at", time));
            Assert.Equal(rows, fed[time]);
        }
    }

    [Fact]
    public async Task HistoryAndDiff_ShowOnlyRealChanges()
    {
        string[] times =
        [
            _archive.Step("a=10", "b=1"), _archive.Step("a=10"), _archive.Step("a=12", "b=1"), _archive.Step("a..b"),
        ];

        string[] history = (await ReadAsync("history", "a")).TrimEnd().Split('\n');

        Assert.Equal(
            [$"{times[2]} changed 12 - - {times[1]}", $"{times[3]} deleted - - - {times[2]}"],
            history[2..].Select(static line => string.Join(' ', line.Split('\t')[..6])));
        Assert.Equal("changed\ta\t10\t12\n", await ReadAsync("diff", "--from", times[0], "--until", times[2]));
        Assert.Equal("12\n", await ReadAsync("get", "a", "--at", times[2]));
        Assert.Equal(3, (await RunAsync("get", "a")).ExitCode);
    }

    [Fact]
    public async Task Moment_IsTheNewestUpToItsTime_AndOneInTheFutureIsChosenLast()
    {
        string first = _archive.Step("a=1");
        _archive.ClockLead = TimeSpan.FromHours(1);
        string second = _archive.Step("a=2");
        _archive.ClockLead = TimeSpan.FromDays(36_500);
        _archive.Step("a=3");

        CtlResult between = await RunAsync("get", "a", "--at", $"{TimeText.Parse(second).AddMilliseconds(-1):O}");

        Assert.Equal("1\n", between.Output);
        Assert.Contains($"the moment is {first}", between.Error, StringComparison.Ordinal);
        Assert.Contains($"the next moment is {second}", between.Error, StringComparison.Ordinal);
        Assert.Equal("2\n", await ReadAsync("get", "a"));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1)]
    public async Task MissingFile_IsReported_AndNoMomentAfterItIsGiven(int fromEnd)
    {
        string before = _archive.Step("a=1");
        _archive.Step("a=2");
        _archive.Step("b=3");
        File.Delete(_archive.StepFiles[^fromEnd]);

        CtlResult latest = await RunAsync("scan");

        Assert.Equal((6, ""), (latest.ExitCode, latest.Output));
        Assert.Contains("missing", latest.Error, StringComparison.Ordinal);
        Assert.Equal(6, (await new CtlRun().RunAsync("backup", "verify", _archive.Folder)).ExitCode);
        Assert.Equal(6, (await RunAsync("feed", "--at", before)).ExitCode);
        Assert.Equal(6, (await RunAsync("feed")).ExitCode);
        Assert.Equal("a\t1\n", await ReadAsync("scan", "--at", before));
    }

    [Fact]
    public async Task PointAmongMissingSteps_IsNotTakenForTheirMoments_ButALaterOneLeadsPastThem()
    {
        string before = _archive.Step("a=1");
        string point = _archive.Point();
        string lost = _archive.Step("a=2");
        _archive.Step("b=1");
        Array.ForEach(_archive.StepFiles[^3..^1], File.Delete);
        _archive.Point();
        string after = _archive.Step("b=2");

        CtlResult read = await RunAsync("scan", "--at", lost);

        Assert.Equal(6, read.ExitCode);
        Assert.Contains(point, read.Error, StringComparison.Ordinal);
        Assert.Equal("a\t2\nb\t2\n", await ReadAsync("scan"));
        Assert.Equal("a\t2\nb\t2\n", Apply(await ReadAsync("feed", "--at", before))[after]);
    }

    [Fact]
    public async Task PointOfTheServicesDowntime_IsNoBase_SinceAColdCopyMayHaveReplacedItsHistory()
    {
        _archive.IsDown = true;
        _archive.Point(moreKey: "z");
        _archive.IsDown = false;
        _archive.Step("a=1");

        Assert.Equal("a\t1\n", await ReadAsync("scan"));
    }

    [Fact]
    public async Task OneRegionWhoseTimeIsAhead_ExpiresNoKeyOfTheOthers()
    {
        (_archive.ClockLead, _archive.Ttl) = (TimeSpan.FromHours(-1), TimeSpan.FromMinutes(-30));
        _archive.Step("a=1");

        Assert.Equal("a\t1\n", await ReadAsync("scan"));
    }

    [Fact]
    public async Task ListInJson_IsAnArrayOfBackups_OrOfSpans()
    {
        string last = _archive.Step("a=1");

        CtlResult backups = await new CtlRun().RunAsync("backup", "list", _archive.Folder, "-o", "json");
        CtlResult spans = await new CtlRun().RunAsync("backup", "list", _archive.Folder, "--spans", "-o", "json");

        Assert.Equal("full", JsonElement.Parse(backups.Output)[0].GetProperty("kind").GetString());
        Assert.Equal(
            TimeText.Parse(last).ToUnixTimeMilliseconds(),
            JsonElement.Parse(spans.Output)[0].GetProperty("until_unix_ms").GetInt64());
    }

    [Fact]
    public async Task PointsTimeInJson_SelectsThatPoint()
    {
        _archive.Step("a=1");
        _archive.Point(moreKey: "z", delay: TimeSpan.FromMicroseconds(300));
        CtlResult backups = await new CtlRun().RunAsync("backup", "list", _archive.Folder, "-o", "json");
        long unixMs = JsonElement.Parse(backups.Output)[1].GetProperty("unix_ms").GetInt64();

        string value = await ReadAsync("get", "z", "--at", $"{DateTimeOffset.FromUnixTimeMilliseconds(unixMs):O}");

        Assert.Equal("1\n", value);
    }

    [Fact]
    public async Task VerifyOfAllSteps_WithRecord_SaysThatItNeedsOneBackup()
    {
        CtlResult result = await new CtlRun().RunAsync("backup", "verify", _archive.Folder, "--record");

        Assert.Equal(2, result.ExitCode);
        Assert.Contains("--record needs one backup", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task StepsWithoutARestorePoint_AreNotWhole()
    {
        Directory.Delete(Directory.GetDirectories(_archive.Folder, "kv-*").Single(), recursive: true);

        Assert.Equal(6, (await new CtlRun().RunAsync("backup", "verify", _archive.Folder)).ExitCode);
    }

    [Fact]
    public async Task CopyWithoutHeads_GetsItsOwn_AndThenNoticesALostLastFile()
    {
        _archive.Step("a=1");
        File.Delete(Directory.GetFiles(_archive.Directory.Folder, "*.head").Single());

        _archive.Directory.WriteHeads();
        File.Delete(_archive.StepFiles[^1]);

        Assert.Equal(6, (await RunAsync("get", "a")).ExitCode);
    }

    [Theory]
    [InlineData("--keep-for")]
    [InlineData("--size-max")]
    public async Task LimitWithoutAUnit_IsRejected(string option)
    {
        CtlResult result = await RunAsync("run", option, "7");

        Assert.Equal(2, result.ExitCode);
        Assert.Contains("needs a unit", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FileWithAChangedBitOrTruncated_IsNamedByVerify_AndGivesNoOtherRows()
    {
        _archive.Step("a=1", "b..c");
        _archive.Step("b=2");
        string path = _archive.StepFiles[^2];
        byte[] whole = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        for (int i = 0; i < whole.Length; i++)
        {
            foreach (byte[] bytes in (byte[][])[whole[..i], [.. whole[..i], (byte)(whole[i] ^ 4), .. whole[(i + 1)..]]])
            {
                await File.WriteAllBytesAsync(path, bytes, TestContext.Current.CancellationToken);
                CtlResult verified = await new CtlRun().RunAsync("backup", "verify", _archive.Folder);
                CtlResult read = await RunAsync("scan");

                Assert.Equal(6, verified.ExitCode);
                Assert.Contains(Path.GetFileName(path), verified.Error, StringComparison.Ordinal);
                Assert.True(read.ExitCode == 6 || read.Output == _archive.Rows, read.Output + read.Error);
            }
        }
    }

    [Fact]
    public async Task NewTimeline_ResetsTheFeed_AndTheOldOneStaysReadable()
    {
        string old = _archive.Step("a=1");
        string cursor = JsonElement.Parse((await ReadAsync("feed")).TrimEnd().Split('\n')[^1])
            .GetProperty("cursor").GetString()!;
        _archive.BeginTimeline();
        _archive.Point();
        string last = _archive.Step("b=2");

        string feed = await ReadAsync("feed", "--cursor", cursor);

        Assert.StartsWith("{\"kind\":\"reset\"", feed, StringComparison.Ordinal);
        Assert.Equal("b\t2\n", Apply(feed)[last]);
        Assert.Equal("a\t1\n", await ReadAsync("scan", "--at", old));
        Assert.Equal("b\t2\n", await ReadAsync("scan"));
    }

    [Fact]
    public async Task Age_RemovesOnlyWhatNoKeptMomentNeeds_WhateverTheClockSays()
    {
        _archive.Options = _archive.Options with { Keep = TimeSpan.FromSeconds(4), MergeCount = 1 };
        string old = _archive.Step("a=1");
        _archive.Step("a=2");
        string needed = _archive.Point();
        _archive.Step("b=1");
        string kept = _archive.Step("b=2");
        _archive.ClockLead = TimeSpan.FromDays(30);
        Array.ForEach(["c=1", "c=2", "c=3", "c=4"], change => _archive.Step(change));

        _archive.Review();

        Assert.Equal("a\t2\nb\t2\n", await ReadAsync("scan", "--at", kept));
        Assert.Equal("", await ReadAsync("scan", "--at", old));
        Assert.Equal(0, (await new CtlRun().RunAsync("backup", "verify", _archive.Folder)).ExitCode);
        Assert.Equal(
            Path.GetFileName(needed),
            new PointDirectory(_archive.Directory.Reading, _archive.Folder).ReadPoints()
                .Single(static point => point.IsBaseOfSteps).Name);
    }

    [Fact]
    public async Task Age_AlsoRemovesACorruptLastFile_OnceTheNextTimelineIsAsOld()
    {
        _archive.Options = _archive.Options with { Keep = TimeSpan.FromSeconds(2), MergeCount = 1 };
        _archive.Step("a=1");
        await File.WriteAllTextAsync(_archive.StepFiles[^1], "torn", TestContext.Current.CancellationToken);
        _archive.BeginTimeline();
        _archive.Point();
        Array.ForEach(["b=1", "b=2", "b=3", "b=4"], change => _archive.Step(change));

        _archive.Review();
        _archive.Review();

        Assert.Equal(0, (await new CtlRun().RunAsync("backup", "verify", _archive.Folder)).ExitCode);
    }

    [Fact]
    public async Task SizeLimit_RemovesTheOldestSteps_AndLeavesNoFault()
    {
        _archive.Options = _archive.Options with { BytesMax = 1_000, MergeCount = 1 };
        Array.ForEach([.. Enumerable.Range(0, 20)], step => _archive.Step($"k={step}"));
        _archive.Point();
        _archive.Step("k=last");

        _archive.Review();

        Assert.InRange(_archive.StepFiles.Sum(static path => new FileInfo(path).Length), 500, 1_000);
        Assert.Equal("last\n", await ReadAsync("get", "k"));
        Assert.Equal(0, (await new CtlRun().RunAsync("backup", "verify", _archive.Folder)).ExitCode);
    }

    /// <summary>The rows of a consumer after each step, by its time.</summary>
    private static Dictionary<string, string> Apply(string feed)
    {
        Dictionary<string, string> states = [];
        var rows = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (JsonElement line in feed.TrimEnd().Split('\n').Select(static text => JsonElement.Parse(text)))
        {
            switch (Text("kind"))
            {
                case "reset":
                    rows.Clear();
                    break;
                case "range_deleted":
                    rows.Keys.Where(key => string.CompareOrdinal(key, Text("start")) >= 0
                        && string.CompareOrdinal(key, Text("end")) < 0).ToList().ForEach(key => rows.Remove(key));
                    break;
                case "put":
                    rows[Text("key")] = Text("value");
                    break;
                case "delete":
                    rows.Remove(Text("key"));
                    break;
                default:
                    states.Add(Text("time"), string.Concat(rows.Select(static row => $"{row.Key}\t{row.Value}\n")));
                    break;
            }

            string Text(string name) => line.GetProperty(name).GetString()!;
        }

        return states;
    }

    private Task<CtlResult> RunAsync(string command, params string[] args) =>
        new CtlRun().RunAsync(["archive", command, _archive.Folder, .. args]);

    private async Task<string> ReadAsync(string command, params string[] args)
    {
        CtlResult result = await RunAsync(command, args);
        Assert.True(result.ExitCode == 0, result.Error);
        return result.Output;
    }
}
