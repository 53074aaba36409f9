using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class TryAgainTests
{
    /// <summary>As RocksDB has answered an ingest on a busy disk.</summary>
    private const string Passing =
        "Operation failed. Try again.: Inconsistent memtable state detected when flushed before run.";

    [Theory]
    [InlineData(0, null)]
    [InlineData(3, null)]
    [InlineData(0, "Corruption: Bad table magic number")]
    [InlineData(2, "IO error: No space left on device")]
    public void Call_IsRepeatedWhileItsErrorPasses(int refusals, string? end)
    {
        int calls = 0;
        int pauses = 0;

        string? error = TryAgain.Repeat(() => ++calls <= refusals ? Passing : end, _ => pauses++);

        Assert.Equal((end, refusals + 1, refusals), (error, calls, pauses));
    }

    [Fact]
    public void Error_ThatStays_IsToldAfterHalfAMinute()
    {
        int pausedMs = 0;

        Assert.Equal(Passing, TryAgain.Repeat(static () => Passing, ms => pausedMs += ms));

        Assert.InRange(pausedMs, 30_000, 35_000);
    }
}
