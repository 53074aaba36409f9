using Kv.Client.Core;

namespace Kv.Client.Tests;

public sealed class CommitPathsTests
{
    private static readonly CommitFacts Reader = new(Writes: false, RegionCount: 2);
    private static readonly CommitFacts Local = new(Writes: true, RegionCount: 1);
    private static readonly CommitFacts Scanner = Local with { RangeCount = 8, MutationCount = 256 };
    private static readonly CommitFacts Spread = new(Writes: true, RegionCount: 2);

    private static readonly Dictionary<string, CommitFacts[]> Examples = new()
    {
        ["only reads one key or one page"] =
        [
            Reader with { IsOneRead = true },
            Reader with { IsOneRead = true, ReadAbsentKey = true },
        ],
        ["only reads keys that exist, and at most one range that fits a page"] =
        [
            Reader,
            Reader with { RangeCount = 1 },
        ],
        ["lies in one region, and has no scan"] =
        [
            Local,
            Local with { Writes = false, ReadAbsentKey = true },
            Local with { Writes = false, IsSentAsChecks = true },
            Local with { IsRetry = true, MutationCount = 999 },
        ],
        ["writes and scans in one region: at most 8 ranges, and 256 ranges, rows and writes in all"] =
        [
            Scanner,
            Scanner with { HasIdempotencyKey = true },
            Scanner with { EndsWithRange = true },
        ],
        ["writes, lies in 2 to 8 regions, and has neither a scan nor an idempotency key"] =
        [
            Spread,
            Spread with { RegionCount = 8 },
        ],
        ["is any other"] =
        [
            Spread with { RegionCount = 9 },
            Spread with { RegionCount = 0 },
            Spread with { RangeCount = 1 },
            Spread with { HasIdempotencyKey = true },
            Spread with { IsRetry = true },
            Spread with { IsBusy = true },
            Reader with { ReadAbsentKey = true },
            Reader with { RangeCount = 2, RegionCount = 1 },
            Scanner with { RangeCount = 9 },
            Scanner with { MutationCount = 257 },
            Scanner with { LeaderDeclinesRanges = true },
            Scanner with { HasIdempotencyKey = true, EndsWithRange = true },
        ],
    };

    [Fact]
    public void EachRow_OfThePagesTable_NamesThePathThatIsChosen()
    {
        string[][] rows = [.. File.ReadLines(Path.Combine(AppContext.BaseDirectory, "transactions.md"))
            .SkipWhile(static line => !line.StartsWith("| The transaction | Path", StringComparison.Ordinal))
            .Skip(2)
            .TakeWhile(static line => line.Length > 0)
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries))];

        Assert.Equal(Examples.Keys, rows.Select(static row => row[1]));
        Assert.All(rows, static row => Assert.All(
            Examples[row[1]], facts => Assert.Equal(row[2], $"`{ClientMetrics.NameOf(CommitPaths.Choose(facts))}`")));
    }
}
