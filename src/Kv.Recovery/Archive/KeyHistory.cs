using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>A state of a key. A row without a value and a sequence says that it was absent.</summary>
/// <param name="Time">The first moment that shows the state.</param>
/// <param name="Before">The last moment with the state before; null = the history begins here.</param>
/// <param name="Old">That state; null = the history begins here.</param>
/// <param name="Row">The state.</param>
internal sealed record KeyState(DateTimeOffset Time, DateTimeOffset? Before, KvViewRow? Old, KvViewRow Row);

/// <summary>Finds the changes of one key. Steps may repeat a row, so it compares each with the one before.</summary>
internal static class KeyHistory
{
    /// <summary>The key's state at the span's first restore point, and then each change.</summary>
    public static async IAsyncEnumerable<KeyState> ReadAsync(IFileSystem files, StepChain span, byte[] key)
    {
        var range = KvRange.Key(key);
        var absent = new KvViewRow { Key = key };
        StepBase first = span.Bases[0];
        KvViewRow state =
            await FinishedBackup.Open(files, first.Folder).ReadRangeAsync(range).FirstOrDefaultAsync() ?? absent;
        yield return new KeyState(first.Manifest.Date, Before: null, Old: null, state);

        foreach (StepFile file in span.FilesOf(first.First, span.Last.Number))
        {
            // In one step, a row counts for more than a clear.
            IEnumerable<StepRow> clears = file.Summary.Clears
                .Where(clear => clear.Keys.Contains(Google.Protobuf.ByteString.CopyFrom(key)))
                .Select(clear => new StepRow(clear.Step, absent));
            IEnumerable<StepRow> rows = StepMerge.Read([file], range).UnionBy(clears, static one => one.Step)
                .Where(one => one.Step >= first.First).OrderBy(static one => one.Step);
            foreach ((long number, KvViewRow row) in rows)
            {
                if (!RowDiff.AreEqual(state, row))
                {
                    DateTimeOffset before = number == first.First ? first.Manifest.Date : span[number - 1]!.Time;
                    yield return new KeyState(span[number]!.Time, before, state, row);
                    state = row;
                }
            }
        }
    }
}
