namespace Kv.Base.Tests;

/// <summary>What <see cref="RunnerTests"/> has the runner run. Files in KV_TEST_SAMPLE steer it.</summary>
public sealed class RunnerSampleTests
{
    [Theory(Explicit = true)]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("c")]
    [InlineData("d")]
    [Sweep(QuickRows = 1)]
    public void Row(string name)
    {
        string folder = Environment.GetEnvironmentVariable("KV_TEST_SAMPLE")!;
        File.AppendAllText($"{folder}/ran", name);
        if (File.Exists($"{folder}/crash") && File.ReadAllText($"{folder}/ran").Length == 2)
        {
            string log = $"{folder}/artifacts/test-results/sweeps/Kv.Base.Tests.log";
            Wait.Until(() => TestScope.Tail(log).Contains($"\"{name}\""));
            System.Diagnostics.Process.GetCurrentProcess().Kill();
        }

        Assert.False(File.Exists($"{folder}/fail-{name}"), "on purpose");
    }
}
