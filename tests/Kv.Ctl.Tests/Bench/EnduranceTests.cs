using Kv.Bench.Endurance;

namespace Kv.Ctl.Tests.Bench;

[Sweep]
public sealed class EnduranceTests
{
    [Fact]
    public void WorstWindow_CostlySecondsAcrossARoundTime_AreFoundWhole() => Assert.Equal(
        9, Trends.WorstWindow(Run(40, static second => second is >= 15 and < 25 ? 9 : 1), 10).CpuPerOperation);

    [Fact]
    public void WorstWindow_CostlyLastSecond_CountsAsPartOfAFullWindow() =>
        Assert.Equal(2, Trends.WorstWindow(Run(21, static second => second == 20 ? 11 : 1), 10).CpuPerOperation);

    [Fact]
    public void WorstWindow_ShortRun_IsTheWholeRun() =>
        Assert.Equal(new Sample(3, 3, 6, 6), Trends.WorstWindow(Run(3, static second => second + 1), 10));

    [Fact]
    public void WorstWindow_Stall_IsChargedToOneOperation() => Assert.Equal(
        500, Trends.WorstWindow([default, new(10, 100, 100, 0), new(20, 100, 600, 0)], 10).CpuPerOperation);

    [Fact]
    public void WrittenRatio_BaselineStoppedEarly_ComparesTheSameOperations() =>
        Assert.Equal(3, Trends.WrittenRatio(Run(20, static second => second < 5 ? 6 : 50), Run(5, static _ => 2)));

    [Fact]
    public void Percentile_UnsortedValues_IsTheNearestRank() =>
        Assert.Equal(198, Trends.Percentile(Enumerable.Range(1, 200).Select(static i => 201.0 - i), 99));

    [Fact]
    public void Trends_TooFewValues_AreNotANumber()
    {
        Assert.Equal(double.NaN, Trends.Percentile([], 99));
        Assert.Equal(double.NaN, Trends.Growth([1, 2, 3]));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(130)]
    [InlineData(200)]
    public void Growth_Sawtooth_CountsOnlyWithALeak(int period)
    {
        double Tooth(int time) => 100 + (100.0 * (time % period) / period);
        Assert.InRange(GrowthOf(Tooth), 0, 1.05);
        Assert.InRange(GrowthOf(time => Tooth(time) + time), 1.15, 2);
    }

    [Fact]
    public void Growth_CacheThatFillsInTheFirstHalf_IsNone() =>
        Assert.Equal(1, GrowthOf(static time => Math.Min(time, 200)));

    [Theory]
    [InlineData(3, 3.0, 0)]
    [InlineData(3.01, 3.0, 1)]
    [InlineData(double.NaN, 3.0, 1)]
    [InlineData(100, null, 0)]
    public void Report_FigureAgainstItsBound_DecidesTheExitCode(double value, double? bound, int exitCode)
    {
        using var output = new StringWriter();
        var report = new Report(output);
        report.Begin("trim");
        report.Figure("cost", value, bound);
        Assert.Equal(exitCode, report.End());
        Assert.Equal(exitCode == 1, output.ToString().Contains("trim: cost", StringComparison.Ordinal));
    }

    private static double GrowthOf(Func<int, double> value) =>
        Trends.Growth([.. Enumerable.Range(0, 400).Select(value)]);

    /// <summary>One operation a second, which costs as many microseconds as bytes.</summary>
    private static Sample[] Run(int seconds, Func<int, double> cost) =>
    [
        .. Enumerable.Range(0, seconds + 1).Select(
            end => new Sample(end, end, Enumerable.Range(0, end).Sum(cost), Enumerable.Range(0, end).Sum(cost))),
    ];
}
