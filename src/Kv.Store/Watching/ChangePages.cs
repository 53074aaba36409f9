// Owns the catch-up of a watcher whom the blocks in memory do not reach. A page takes rows, delete notes, revision and
// floor from one snapshot, and moves only the keys that it has passed (Change law).
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Store.Expiring;
using Kv.Store.Meta;

namespace Kv.Store.Watching;

internal static class ChangePages
{
    /// <summary>Unchanged rows cost time too, during which other watchers wait.</summary>
    private const int PassedBytesMax = 4 << 20;

    private const int RowCostBytes = 512;

    /// <summary>Adds a page for the first of the keys, which are at this revision. True = it is a reset.</summary>
    public static bool Read(ChangePoll poll, KeyInterval keys, ulong had, IEngineReader view, in AppliedState state)
    {
        bool resets = had == 0 || had < KeptChanges.FloorOf(state);
        var reset = new Change { Kind = ChangeKind.Reset, Key = keys.Start };
        if (resets)
        {
            poll.Add(reset);
        }

        byte[] start = KeySpace.ToInternal(keys.Start.Span);
        byte[] end = KeySpace.EndToInternal(keys.End.Span);
        using IEngineIterator rows = view.Iterate(ColumnFamily.Data, start, end);
        using IEngineIterator? notes = resets ? null : view.Iterate(ColumnFamily.Aux, start, end);
        rows.SeekToFirst();
        notes?.SeekToFirst();
        for (long passed = 0; rows.Valid || notes is { Valid: true };)
        {
            int order = notes is not { Valid: true } ? -1 : rows.Valid ? rows.Key.SequenceCompareTo(notes.Key) : 1;
            IEngineIterator next = order <= 0 ? rows : notes!;
            if (passed > 0 && (poll.IsFull || passed >= PassedBytesMax))
            {
                keys = keys with { End = ByteString.CopyFrom(KeySpace.ToUser(next.Key)) };
                break;
            }

            passed += next.Key.Length + next.Value.Length + RowCostBytes;
            bool isAdded = Add(poll, next, isRow: order <= 0, resets ? 0 : had, view, state);
            if (!isAdded && order >= 0 && poll.Asked.Touches)
            {
                AddTouch(poll, notes!, state.Revision);
            }

            next.Next();
            if (order == 0)
            {
                notes!.Next();
            }
        }

        reset.EndKey = keys.End;
        poll.Cursor = poll.Cursor.With(keys, state.Revision);
        poll.Response.IsFolded = true;
        return resets;
    }

    /// <summary>A touch leaves no revision, so every key with a TTL or a sequence counts as touched.</summary>
    private static void AddTouch(ChangePoll poll, IEngineIterator beside, ulong revision)
    {
        bool mayBeTouched = AuxRecord.ReadSequence(beside.Value) > 0 || AuxRecord.ReadExpiry(beside.Value) > 0;
        if (mayBeTouched && poll.TryFit(beside.Key.Length))
        {
            ByteString key = ByteString.CopyFrom(KeySpace.ToUser(beside.Key));
            poll.Add(new Change { Kind = ChangeKind.Touched, Key = key, Revision = revision });
        }
    }

    /// <summary>False = the key has no newer row or delete.</summary>
    private static bool Add(
        ChangePoll poll, IEngineIterator at, bool isRow, ulong had, IEngineReader view, in AppliedState state)
    {
        ulong revision = isRow ? 0 : AuxRecord.ReadNote(at.Value).Revision;
        ulong expiry = 0;
        ReadOnlySpan<byte> value = isRow ? StoredValue.Read(at.Value, out revision, out expiry) : default;
        bool isAlive = isRow && !ViewTime.HasExpired(view, state, at.Key, expiry);
        value = isAlive && !poll.Asked.KeysOnly ? value : default;
        if (revision > had && (isAlive || had > 0) && poll.TryFit(at.Key.Length + value.Length))
        {
            poll.Add(new Change
            {
                Kind = isAlive ? ChangeKind.Put : ChangeKind.Delete,
                Key = ByteString.CopyFrom(KeySpace.ToUser(at.Key)),
                Value = ByteString.CopyFrom(value),
                Revision = revision,
            });
            return true;
        }

        return false;
    }
}
