using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Ctl.Tests.Fakes;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;

namespace Kv.Ctl.Tests.Transfer;

public sealed class ExportTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-export-").FullName;
    private readonly CtlRun _ctl = new();

    private string File => Path.Combine(_folder, "rows.jsonl");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Seeded]
    public async Task Export_ThenImport_IsTheSameData()
    {
        Fill(TestVariables.Seed(), 5_000);
        Assert.Equal(0, (await _ctl.RunAsync("export", File, "--concurrency", "3")).ExitCode);
        var other = new CtlRun();

        Assert.Equal(0, (await other.RunAsync("import", File)).ExitCode);

        Assert.Equal(_ctl.Data.Rows(), other.Data.Rows(), RowComparer.Instance);
    }

    /// <summary>
    /// Stopped at any row, its file torn at any byte, and resumed: in the end the file is what one run writes.
    /// </summary>
    /// <summary>A value that has ended by the time of the import is left out.</summary>
    [Fact]
    public async Task Export_ThenImport_KeepsWhenValuesEnd()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        _ctl.Data["b"] = "2"u8.ToArray();
        _ctl.Data["c"] = "3"u8.ToArray();
        _ctl.Data.Ends["b"] = DateTimeOffset.UtcNow.AddHours(1);
        _ctl.Data.Ends["c"] = DateTimeOffset.UtcNow.AddHours(-1);
        Assert.Equal(0, (await _ctl.RunAsync("export", File)).ExitCode);

        var other = new CtlRun();
        Assert.Equal(0, (await other.RunAsync("import", File)).ExitCode);
        Assert.Equal(["a", "b"], other.Data.Rows().Select(static row => Encoding.UTF8.GetString(row.Key)));
        Assert.InRange(other.Data.LastTimeToLive!.Value, TimeSpan.FromMinutes(50), TimeSpan.FromHours(1));
    }

    /// <summary>Where a sequence stands already, it never goes back.</summary>
    [Fact]
    public async Task Export_ThenImport_CarriesSequences()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        await _ctl.Data.ResetSequenceAsync("a"u8.ToArray(), 41, TestContext.Current.CancellationToken);
        await _ctl.Data.ResetSequenceAsync("only"u8.ToArray(), 7, TestContext.Current.CancellationToken);
        Assert.Equal(0, (await _ctl.RunAsync("export", File, "--sequences")).ExitCode);

        var other = new CtlRun();
        await other.Data.ResetSequenceAsync("a"u8.ToArray(), 50, TestContext.Current.CancellationToken);
        Assert.Equal(0, (await other.RunAsync("import", File)).ExitCode);

        Assert.Equal(1, other.Data.Count);
        Assert.Equal("50\n", (await other.RunAsync("sequence", "get", "a")).Output.Split('\t')[^1]);
        Assert.Equal("7\n", (await other.RunAsync("sequence", "get", "only")).Output.Split('\t')[^1]);
    }

    [Fact]
    public async Task Export_HasSequences_UnlessItTakesNoSnapshot()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        await _ctl.Data.ResetSequenceAsync("only"u8.ToArray(), 7, TestContext.Current.CancellationToken);

        const string Row = "{\"key\":\"a\",\"value\":\"1\"}\n", Sequence = "{\"key\":\"only\",\"sequence\":7}\n";

        Assert.Equal(Row + Sequence, (await _ctl.RunAsync("export", "-")).Output);
        Assert.Equal(Row, (await _ctl.RunAsync("export", "-", "--no-snapshot")).Output);
        Assert.Equal(Row + Sequence, (await _ctl.RunAsync("export", "-", "--no-snapshot", "--sequences")).Output);
    }

    [Fact]
    [Seeded]
    public async Task Export_StoppedTornAndResumed_IsTheFileOfOneRun()
    {
        ulong seed = TestVariables.Seed();
        var random = new DeterministicRandom(seed);
        Fill(seed, 3_000);
        await _ctl.RunAsync("export", File);
        byte[] expected = await System.IO.File.ReadAllBytesAsync(File, TestContext.Current.CancellationToken);
        System.IO.File.Delete(File);
        int rows = 0;
        int stopAt = 0;
        int stopCount = 0;
        _ctl.Data.BeforeRow = _ =>
        {
            if (Interlocked.Increment(ref rows) == stopAt)
            {
                throw new KvUnavailableException("gone");
            }
        };
        CtlResult result;
        do
        {
            rows = 0;
            stopAt = 1_500 + random.Next(stopCount == 0 ? 1_000 : 3_000);
            result = await _ctl.RunAsync("export", File, "--resume", "--no-snapshot");
            if (result.ExitCode != 0)
            {
                stopCount++;
                result.FailedWith(1, "gone");
                using FileStream file = System.IO.File.OpenWrite(File);
                file.SetLength(Math.Max(0, file.Length - random.Next(200)));
            }
        }
        while (result.ExitCode != 0);

        byte[] actual = await System.IO.File.ReadAllBytesAsync(File, TestContext.Current.CancellationToken);
        Assert.NotEqual(0, stopCount);
        Assert.True(expected.AsSpan().SequenceEqual(actual), $"seed {seed}: the file differs");
    }

    [Fact]
    public async Task Export_ToAFileThatExists_IsRefusedUnlessTold()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        await System.IO.File.WriteAllTextAsync(File, "precious", TestContext.Current.CancellationToken);

        (await _ctl.RunAsync("export", File)).FailedWith(1, File, "--resume", "--overwrite");
        Assert.Equal("precious", await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken));
        Assert.Equal(0, (await _ctl.RunAsync("export", File, "--overwrite")).ExitCode);
        Assert.Equal(
            """{"key":"a","value":"1"}""" + "\n",
            await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Export_ToStandardOutputByName_HasOnlyRows_AndAnEmptyFileNeedsNoOverwrite()
    {
        const string Row = """{"key":"a","value":"1"}""" + "\n";
        _ctl.Data["a"] = "1"u8.ToArray();
        await System.IO.File.WriteAllTextAsync(File, "", TestContext.Current.CancellationToken);

        Assert.Equal(Row, (await _ctl.RunAsync("export", "/dev/stdout")).Output);
        Assert.Equal(0, (await _ctl.RunAsync("export", File)).ExitCode);
        Assert.Equal(Row, await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Export_ResumedBehindAForeignLine_IsRefusedByName()
    {
        await System.IO.File.WriteAllTextAsync(File, "precious\nto", TestContext.Current.CancellationToken);

        (await _ctl.RunAsync("export", File, "--resume")).FailedWith(1, File, "not an exported row");
        Assert.Equal(
            "precious\nto", await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Export_ThatFails_LeavesNoPart_AndKeepsTheEarlierFile()
    {
        _ctl.Data["a"] = "1"u8.ToArray();
        await _ctl.RunAsync("export", File);
        string earlier = await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken);
        _ctl.Data.BeforeRow = _ => throw new Client.KvTimeoutException("too late");

        (await _ctl.RunAsync("export", File, "--overwrite")).FailedWith(1, "too late");
        (await _ctl.RunAsync("export", File + ".new")).FailedWith(1, "too late");

        Assert.Equal(earlier, await System.IO.File.ReadAllTextAsync(File, TestContext.Current.CancellationToken));
        Assert.Equal([File], Directory.GetFiles(Path.GetDirectoryName(File)!, Path.GetFileName(File) + "*"));
    }

    [Fact]
    public async Task Export_ResumedWithAnotherRange_IsRefusedByName()
    {
        _ctl.Data["m"] = "1"u8.ToArray();
        await _ctl.RunAsync("export", File);

        (await _ctl.RunAsync("export", File, "--resume")).FailedWith(2, "an earlier moment", "--no-snapshot");
        (await _ctl.RunAsync("export", File, "--resume", "--no-snapshot", "--prefix", "x"))
            .FailedWith(1, File, "outside the range");
    }

    [Fact]
    public async Task Export_ToStandardOutput_WritesNothingElseThere()
    {
        _ctl.Data["a"] = "1"u8.ToArray();

        CtlResult result = await _ctl.RunAsync("export", "-", "--output", "json");

        Assert.Equal("""{"key":"a","value":"1"}""" + "\n", result.Output);
        Assert.Contains("\"exported\": 1", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Export_OfARange_TakesItsKeysOnly()
    {
        foreach (string key in (string[])["a", "b", "ba", "c", "d"])
        {
            _ctl.Data[key] = [];
        }

        _ctl.Data.RegionStarts.Add("bb"u8.ToArray());
        await _ctl.RunAsync("export", File, "--start", "b", "--end", "d");
        string[] lines = await System.IO.File.ReadAllLinesAsync(File, TestContext.Current.CancellationToken);

        Assert.Equal(["b", "ba", "c"], lines.Select(line => line.Split('"')[3]));
    }

    [Fact]
    public void Cut_AtRegionStarts_CoversTheRangeOnceInOrder()
    {
        List<ScanRange> parts = ExportRunner.Cut(
            new ScanRange("b"u8.ToArray(), "k"u8.ToArray()),
                [[], "a"u8.ToArray(), "b"u8.ToArray(), "f"u8.ToArray(), "k"u8.ToArray(), "z"u8.ToArray()]);

        Assert.Equal(
            ["b-f", "f-k"],
            parts.Select(part => $"{Encoding.UTF8.GetString(part.Start)}-{Encoding.UTF8.GetString(part.End!)}"));
    }

    private void Fill(ulong seed, int count)
    {
        var random = new DeterministicRandom(seed);
        for (int i = 0; i < count; i++)
        {
            _ctl.Data.Set(
                [(byte)random.Next(256), .. RandomRows.Bytes(random, lengthMax: 8)],
                RandomRows.Bytes(random, lengthMax: 50));
        }

        foreach (int cut in (int[])[30, 90, 91, 200])
        {
            _ctl.Data.RegionStarts.Add([(byte)cut]);
        }
    }
}
