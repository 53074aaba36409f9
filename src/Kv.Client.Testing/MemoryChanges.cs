using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Testing;

/// <summary>The fake's changes since it was first watched. A cursor from before them gets a reset.</summary>
internal sealed class MemoryChanges(MemoryWrites writes)
{
    private const int KeptMax = 100_000;

    private readonly List<Change> _log = [];
    private ulong _floor = writes.Revision;

    public void Add(ChangeKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ReadOnlySpan<byte> end)
    {
        _log.Add(new Change
        {
            Kind = kind,
            Key = ByteString.CopyFrom(key),
            Value = ByteString.CopyFrom(value),
            EndKey = ByteString.CopyFrom(end),
            Revision = writes.Revision,
        });
        if (_log.Count > 2 * KeptMax)
        {
            _floor = _log[KeptMax].Revision;
            _log.RemoveRange(0, KeptMax);
        }
    }

    /// <summary>The newest write took no effect.</summary>
    public void TakeBack()
    {
        int first = FirstAfter(writes.Revision - 1);
        _log.RemoveRange(first, _log.Count - first);
    }

    public ChangesResponse Read(ChangesRequest asked)
    {
        var all = new KeyInterval(asked.Steps[0].StartKey, asked.EndKey);
        var response = new ChangesResponse { CurrentRevision = writes.Revision };
        response.Steps.Add(new RevisionStep { StartKey = all.Start, Revision = writes.Revision });
        foreach ((KeyInterval keys, ulong had) in RevisionMap.Zero.With(asked.Steps, asked.EndKey).Within(all))
        {
            ulong from = had == 0 && asked.FromNow ? writes.Revision : had;
            IEnumerable<Change> changes = _log.Skip(FirstAfter(from));
            if (from < _floor || from > writes.Revision)
            {
                response.IsFolded = true;
                response.Changes.Add(new Change { Kind = ChangeKind.Reset, Key = keys.Start, EndKey = keys.End });
                changes = writes.Rows.Select(static row => new Change
                {
                    Key = ByteString.CopyFrom(row.Key),
                    Value = ByteString.CopyFrom(row.Value.Value),
                    Revision = row.Value.Revision,
                });
            }

            response.Changes.Add(changes.Select(change => keys.Clip(change, asked.KeysOnly)).OfType<Change>());
        }

        return response;
    }

    private int FirstAfter(ulong revision) => _log.FindLastIndex(change => change.Revision <= revision) + 1;
}
