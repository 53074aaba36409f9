using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests.Releases;

public sealed class ReleasedVerdictTests
{
    [Fact]
    public async Task ReleasedTest_ThatFailsOnce_IsRepeatedAloneAndNamed()
    {
        List<string[]> runs = [];

        await ReleasedTests.JudgeAsync("0.6.0", only =>
        {
            runs.Add(only);
            return Task.FromResult<SuiteResult>(only is [] ? new(["A.Good", "A.Stale"], ["A.Stale"]) : new(only, []));
        });

        Assert.Equal([[], ["A.Stale"]], runs);
        Assert.Contains("A.Stale", TestContext.Current.TestOutputHelper!.Output);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ReleasedTest_ThatNeverPasses_Fails(bool runsAgain)
    {
        Exception? error = await Record.ExceptionAsync(() => ReleasedTests.JudgeAsync("0.6.0", only =>
            Task.FromResult<SuiteResult>(only is [] || runsAgain ? new(["A.Broken"], ["A.Broken"]) : new([], []))));

        Assert.Contains("A.Broken", error?.Message);
    }
}
