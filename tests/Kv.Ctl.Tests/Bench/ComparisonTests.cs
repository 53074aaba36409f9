using Kv.Bench.Results;

namespace Kv.Ctl.Tests.Bench;

public sealed class ComparisonTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kvcompare-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(3, new double[] { 9, 1, 3 })]
    [InlineData(4, new double[] { 5, 9, 1, 3 })]
    [InlineData(7, new double[] { 7 })]
    public void Median_IsTheMiddle(double expected, double[] values) =>
        Assert.Equal(expected, Comparison.Median(values));

    [Fact]
    public void Tables_HaveMedianRangeAndRatioOfEachTarget()
    {
        string[] lines = Write(
            new ComparedRuns(2, "old", 8, [Run(64, 500), Run(64, 250), Run(64, 400), Run(1, 30)]),
            new ComparedRuns(1, "kvstore", 8, [Run(64, 900), Run(64, 1000), Run(64, 800), Run(1, 20)]));

        Assert.Equal(
            [
                "runs of each load: 1 to 3; for each target their median, lowest..highest, and the ratio to the first "
                    + "target's median",
                "",
                "operations per second",
                "kind  regions  callers  kvstore       range   old       range  ratio",
                "put         8        1     20.0  20.0..20.0  30.0  30.0..30.0   1.50",
                "put         8       64      900   800..1000   400    250..500   0.44",
            ],
            lines[..6]);
        Assert.Equal(
            [
                "p50 in ms", "p99 in ms", "p99.9 in ms", "CPU time of all servers per operation in µs",
                "memory of all servers in MB", "bytes written to the machine's disks per operation",
                "bytes allocated by all servers per operation",
            ],
            Enumerable.Range(1, 7).Select(table => lines[2 + (5 * table)]));
        Assert.Equal("put         8        1     1.00  1.00..1.00  1.00  1.00..1.00   1.00", lines[9]);

        // These runs do not say what they wrote.
        Assert.Equal("put         8        1        -      -    -      -      -", lines[34]);
    }

    [Fact]
    public void TargetWithoutRegions_StandsBesideEveryNumberOfThem()
    {
        string[] lines = Write(
            new ComparedRuns(1, "kvstore", 1, [Run(1, 100)]),
            new ComparedRuns(1, "kvstore", 1024, [Run(1, 200)]),
            new ComparedRuns(2, "etcd", null, [Run(1, 50)]));

        Assert.Equal("put         1        1      100  100..100  50.0  50.0..50.0   0.50", lines[4]);
        Assert.Equal("put      1024        1      200  200..200  50.0  50.0..50.0   0.25", lines[5]);
    }

    [Fact]
    public void LongRunOfWrites_ShowsAmplification_AndItsFirstAndLastRate()
    {
        LoadResult run = Run(1, 100) with { WriteAmplification = 8.9, RatesOverTime = [120, 90, 70] };

        string[] lines = Write(new ComparedRuns(1, "kvstore", 8, [LoadResult.Parse(run.ToJson())]));

        Assert.Matches(
            "amplification.* 8.90 .*first 30 s.* 120 .*last 30 s.* 70.0 ", string.Join(' ', lines[^13..]));
    }

    [Fact]
    public void RunThatFailed_IsMissing()
    {
        string[] lines = Write(
            new ComparedRuns(1, "kvstore", 1, [Run(1, 100)]),
            new ComparedRuns(2, "other", 8, [Run(1, 50)]));

        Assert.Equal("put         1        1      100  100..100      -           -      -", lines[4]);
        Assert.Equal("put         8        1        -         -   50.0  50.0..50.0      -", lines[5]);
    }

    [Fact]
    public void Load_ReadsTheFilesOfAFolder()
    {
        // As earlier releases wrote it.
        File.WriteAllText(
            Path.Combine(_folder, "2-8-kv-1.0.json"),
            """
            {"Target":"kvstore","Kind":1,"Concurrency":64,"Operations":300,"Seconds":2,"P50Ms":0.5,"P99Ms":2,"P999Ms":3,"CpuMicrosPerOperation":11,"SyncsPerOperation":0,"ResidentMegabytes":400,"PerSecond":150}

            """);
        LoadResult run = Run(1, 50);
        File.WriteAllText(Path.Combine(_folder, "3-any-etcd.json"), run.ToJson() + "\n" + run.ToJson() + "\n");
        File.WriteAllText(Path.Combine(_folder, "1-kvstore.log"), "no result");

        ComparedRuns[] all = [.. ComparedRuns.Load(_folder).OrderBy(static runs => runs.Column)];

        Assert.Equal(
            [(2, "kv-1.0", 8), (3, "etcd", null)],
            all.Select(static runs => (runs.Column, runs.Target, runs.Regions)));
        LoadResult old = Assert.Single(all[0].Results);
        Assert.Equal((LoadKind.Get, 64, 150), (old.Kind, old.Concurrency, old.PerSecond));
        Assert.Equal([run, run], all[1].Results);
    }

    [Theory]
    [InlineData("", "JSON")]
    [InlineData("null", "null")]
    [InlineData("""{"Target":"x","Kind":"put"}""", "P50Ms")]
    [InlineData(
        """{"Target":"x","Kind":99,"Concurrency":1,"Operations":1,"Seconds":1,"P50Ms":1,"P99Ms":1,"P999Ms":1,"CpuMicrosPerOperation":1,"ResidentMegabytes":1}""",
        "kind 99")]
    [InlineData(
        """{"Target":"x","Kind":"put","Concurrency":1,"Operations":0,"Seconds":1,"P50Ms":1,"P99Ms":1,"P999Ms":1,"CpuMicrosPerOperation":1,"ResidentMegabytes":1}""",
        "Operations")]
    public void Load_OfABadLine_NamesFileLineAndCause(string line, string cause)
    {
        string path = Path.Combine(_folder, "1-8-other.json");
        File.WriteAllText(path, Run(1, 50).ToJson() + "\n" + line + "\n");

        var failure = Assert.Throws<FormatException>(() => ComparedRuns.Load(_folder));

        Assert.StartsWith(path + ", line 2: ", failure.Message, StringComparison.Ordinal);
        Assert.Contains(cause, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_WithoutRuns_SaysSo()
    {
        Assert.Contains("holds no runs", Assert.Throws<FormatException>(
            () => ComparedRuns.Load(_folder)).Message, StringComparison.Ordinal);
        Assert.Throws<FormatException>(() => ComparedRuns.Load(Path.Combine(_folder, "missing")));
    }

    private static LoadResult Run(int callers, long perSecond) => new(
        "x", LoadKind.Put, callers, perSecond, Seconds: 1, P50Ms: 1, P99Ms: 2, P999Ms: 3, CpuMicrosPerOperation: 4,
        ResidentMegabytes: 5);

    private static string[] Write(params ComparedRuns[] runs)
    {
        using var output = new StringWriter { NewLine = "\n" };
        new Comparison(runs).WriteTo(output);
        return output.ToString().Split('\n');
    }
}
