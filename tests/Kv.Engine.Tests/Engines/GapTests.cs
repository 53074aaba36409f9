using Kv.Base;
using Kv.Engine.RocksDb;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.Tests.Engines;

/// <summary>Iterators seek past deleted keys, and never past a live one (Gap law).</summary>
public sealed class GapTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-gaps-");
    private readonly RocksDbEngine _engine;

    public GapTests() =>
        _engine = RocksDbEngine.Open(new() { Folder = Path.Combine(_folder.FullName, "e"), CreateIfMissing = true });

    private KnownGaps Known => _engine.Database.State.Gaps.Of(ColumnFamily.Data);

    public void Dispose()
    {
        _engine.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(false, 100)]
    [InlineData(true, 100)]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [Sweep(QuickRows = 1)]
    public void Queue_ReadFromEitherEnd_SkipsFewRowsAtAnyAge(bool reverse, int liveCount)
    {
        int Job(int number) => reverse ? 99_999 - number : number;
        Put(Enumerable.Range(0, liveCount).Select(Job));
        long mostSkipped = 0;
        for (int head = 0; head < 3_000; head++)
        {
            (string? first, long skipped) = Peek(_engine, reverse);
            Assert.Equal(Key(Job(head)), first);
            Delete([Job(head)]);
            mostSkipped = Math.Max(mostSkipped, Math.Max(skipped, Peek(_engine, reverse).Skipped));
            Put([Job(head + liveCount)]);
        }

        Assert.InRange(mostSkipped, 1, GapIterator.TombstonesMin);
        Assert.InRange(Known.Current.Count, 1, 8);
    }

    [Fact]
    public void Snapshots_KeepTheGapsOfTheirMoment()
    {
        Put(Enumerable.Range(0, 501));
        using IEngineSnapshot full = _engine.Snapshot();
        Delete(Enumerable.Range(0, 500));
        Assert.Equal((Key(500), 500), Peek(_engine));
        using IEngineSnapshot drained = _engine.Snapshot();
        Put([250]);

        Assert.Equal((Key(0), 0), Peek(full));
        Assert.Equal((Key(500), 0), Peek(drained));
        Assert.Equal((Key(250), 0), Peek(_engine));
    }

    [Fact]
    public void GapInAnOldSnapshot_DoesNotHideALaterPut()
    {
        Delete(Enumerable.Range(0, 500));
        using IEngineSnapshot old = _engine.Snapshot();
        Put([250]);

        Assert.Equal((null, 500), Peek(old));
        Assert.Equal((Key(250), 0), Peek(_engine));
    }

    [Fact]
    public void PutDuringACheck_IsLeftOutOfTheGap()
    {
        GapList candidate = Known.BeginCheck(Bytes.Of("k"), Bytes.Of("l"));
        Put([7]);
        Known.EndCheck(candidate, liveKeys: []);

        Assert.Equal(2, Known.Current.Count);
        Assert.Equal(Key(7), Peek(_engine).First);
    }

    [Fact]
    public void PutInTheBatchOfARangeDelete_IsLeftOutOfTheGap()
    {
        using IEngineBatch batch = _engine.NewBatch();
        batch.DeleteRange(ColumnFamily.Data, "k"u8, "l"u8);
        batch.Put(ColumnFamily.Data, Bytes.Of(Key(7)), []);
        _engine.Write(batch, sync: false);

        Assert.Equal(2, Known.Current.Count);
        Assert.Equal(Key(7), Peek(_engine).First);
    }

    [Fact]
    public void PutWhileAViewIsTaken_IsOutsideItsGaps()
    {
        DeleteRange(0, 500);
        using IEngineSnapshot view = _engine.Database.State.Gaps.TakeView(
            _engine,
            engine =>
            {
                Put([7]);
                return engine.Snapshot();
            },
            out ViewGaps gaps);

        Assert.False(gaps.Data.Contains(Bytes.Of(Key(7))));
        Assert.True(gaps.Data.Contains(Bytes.Of(Key(8))));
    }

    [Fact]
    public void IngestedRows_AreFoundInsideAFormerGap()
    {
        DeleteRange(0, 500);
        GapList candidate = Known.BeginCheck(Bytes.Of("k"), Bytes.Of("l"));
        string path = Path.Combine(_folder.FullName, "table");
        using (IEngineTableWriter table = _engine.NewTableWriter(path))
        {
            table.Put(Bytes.Of(Key(7)), []);
            table.Finish();
        }

        _engine.IngestTable(ColumnFamily.Data, path);
        Known.EndCheck(candidate, liveKeys: []);

        Assert.Equal(Key(7), Peek(_engine).First);
    }

    [Fact]
    public void Gaps_AreBounded_AndForgottenWithAge()
    {
        for (int i = 0; i < KnownGaps.GapsMax + 10; i++)
        {
            Known.EndCheck(Known.BeginCheck(Bytes.Of(Key(2 * i)), Bytes.Of(Key((2 * i) + 1))), liveKeys: []);
        }

        Assert.InRange(Known.Current.Count, KnownGaps.GapsMax / 2, KnownGaps.GapsMax);
        for (int step = 0; step <= KnownGaps.AgeStepsMax; step++)
        {
            _engine.Tuner.Step(freeBytes: 0);
        }

        Assert.Equal(0, Known.Current.Count);
    }

    /// <summary>One batch moves the only key to a random place, so every view has exactly one.</summary>
    [Fact]
    [Sweep]
    public async Task ConcurrentScans_AlwaysFindTheOneLiveKey()
    {
        Delete(Enumerable.Range(0, 300));
        Put([0]);
        var random = new DeterministicRandom(TestVariables.Seed());
        Task writer = Task.Run(
            () =>
            {
                using IEngineBatch batch = _engine.NewBatch();
                for (int i = 0, place = 0; i < 20_000; i++)
                {
                    batch.Clear();
                    batch.Delete(ColumnFamily.Data, Bytes.Of(Key(place)));
                    place = random.Next(300);
                    batch.Put(ColumnFamily.Data, Bytes.Of(Key(place)), []);
                    _engine.Write(batch, sync: false);
                }
            },
            TestContext.Current.CancellationToken);

        do
        {
            Assert.Single(_engine.Walk("k", "l"));
            using IEngineSnapshot view = _engine.Snapshot();
            Assert.Single(view.WalkBack("k", "l"));
        }
        while (!writer.IsCompleted);

        await writer;
    }

    /// <summary>This also holds RocksDB to following bounds that change between seeks, in tables too.</summary>
    [Fact]
    [Sweep]
    public void RandomMoves_MatchASortedSet()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        var model = new SortedSet<int>();
        int mostGaps = 0;
        for (int round = 0; round < TestVariables.Number("KV_TEST_GAP_ROUNDS", 400); round++)
        {
            int first = random.Next(2_000);
            int[] run = [.. Enumerable.Range(first, 1 + random.Next(random.Chance(0.5) ? 3 : 300))];
            if (random.Chance(0.45))
            {
                Put(run, valueBytes: 100);
                model.UnionWith(run);
            }
            else if (random.Chance(0.7))
            {
                Delete(run);
                model.ExceptWith(run);
            }
            else
            {
                DeleteRange(first, first + run.Length);
                model.ExceptWith(run);
            }

            if (random.Chance(0.04))
            {
                _engine.Flush();
            }

            CompareMoves(model, random);
            mostGaps = Math.Max(mostGaps, Known.Current.Count);
        }

        Assert.True(mostGaps > 5);
    }

    private static string Key(int number) => $"k{number:D5}";

    private static (string? First, long Skipped) Peek(IEngineReader reader, bool reverse = false)
    {
        using IEngineIterator rows = reader.Open("k", "l");
        Action seek = reverse ? rows.SeekToLast : rows.SeekToFirst;
        seek();
        return (rows.Valid ? Bytes.Text(rows.Key) : null, rows.SkippedCount);
    }

    private void CompareMoves(SortedSet<int> model, DeterministicRandom random)
    {
        int start = random.Next(2_000);
        int end = start + 1 + random.Next(2_000);
        List<int> live = [.. model.GetViewBetween(start, end - 1)];
        string[] all = [.. live.Select(Key)];
        Assert.Equal(all, _engine.Walk(Key(start), Key(end)).Select(static row => row[..6]));
        Assert.Equal(all, _engine.WalkBack(Key(start), Key(end)).Select(static row => row[..6]).Reverse());

        CompareRun(all, Key(start), Key(end), acceptedCount: random.Next(all.Length + 2));

        using IEngineIterator rows = _engine.Open(Key(start), Key(end));
        for (int move = 0, place = 0; move < 40; move++)
        {
            int target = random.Next(2_400);
            switch (random.Next(rows.Valid ? 6 : 2))
            {
                case 0:
                    rows.Seek(Bytes.Of(Key(target)));
                    place = live.FindIndex(key => key >= target);
                    break;
                case 1:
                    rows.SeekForPrev(Bytes.Of(Key(target)));
                    place = live.FindLastIndex(key => key <= target);
                    break;
                case 2 or 3:
                    rows.Next();
                    place++;
                    break;
                default:
                    rows.Prev();
                    place--;
                    break;
            }

            Assert.Equal(all.ElementAtOrDefault(place), rows.Valid ? Bytes.Text(rows.Key) : null);
        }
    }

    private void CompareRun(string[] all, string start, string end, int acceptedCount)
    {
        List<string> seen = [];
        using IEngineIterator rows = _engine.Open(start, end);
        rows.SeekToFirst();

        rows.NextWhile((key, _) =>
        {
            seen.Add(Bytes.Text(key));
            return seen.Count <= acceptedCount;
        });

        Assert.Equal(all.Take(acceptedCount + 1), seen);
        Assert.Equal(all.ElementAtOrDefault(acceptedCount), rows.Valid ? Bytes.Text(rows.Key) : null);
    }

    private void Put(IEnumerable<int> keys, int valueBytes = 0) =>
        Write(keys, (batch, key) => batch.Put(ColumnFamily.Data, key, new byte[valueBytes]));

    private void Delete(IEnumerable<int> keys) => Write(keys, (batch, key) => batch.Delete(ColumnFamily.Data, key));

    private void DeleteRange(int start, int end) =>
        Write([start], (batch, key) => batch.DeleteRange(ColumnFamily.Data, key, Bytes.Of(Key(end))));

    private void Write(IEnumerable<int> keys, Action<IEngineBatch, byte[]> add)
    {
        using IEngineBatch batch = _engine.NewBatch();
        foreach (int key in keys)
        {
            add(batch, Bytes.Of(Key(key)));
        }

        _engine.Write(batch, sync: false);
    }
}
