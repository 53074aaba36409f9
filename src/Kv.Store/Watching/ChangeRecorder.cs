// Owns what apply does for watchers in one region: it records the effects on keys, leaves a note for each delete, and
// moves the floor (Change law). Notes and floor depend on state and entry alone (Apply law).
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Store.Meta;

namespace Kv.Store.Watching;

internal sealed class ChangeRecorder(RegionApplier owner)
{
    private readonly PackedChanges.Builder _changes = new();

    /// <summary>The deletes that lack their notes, with internal keys.</summary>
    private readonly List<(byte[] Key, ulong Revision)> _unnoted = [];

    /// <summary>The revision before the first recorded entry of the batch; null = the region does not record.</summary>
    private ulong? _from;
    private bool _hasNews;

    private long _valueBytes;

    /// <summary>The batch's changes are not all known, so watchers read its effects from the engine.</summary>
    private bool _isIncomplete;

    /// <summary>Before the effects of an entry, once its time counts.</summary>
    public void BeginEntry(ulong revision)
    {
        if (owner.State.RegionTime < owner.Kept.Until)
        {
            _from ??= revision;
            _hasNews = true;
        }
        else
        {
            Clear();
        }
    }

    /// <summary>The values of one batch take at most <paramref name="bytesMax"/> (Memory law).</summary>
    public void OnPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, long bytesMax)
    {
        // A touch writes the row again with its old revision.
        ReadOnlySpan<byte> value = StoredValue.Read(stored, out ulong revision, out _);
        if (_from is null || _isIncomplete || revision != owner.State.Revision)
        {
            return;
        }

        _valueBytes += value.Length;
        if (_valueBytes > bytesMax)
        {
            DropBlock();
        }
        else
        {
            Add(ChangeKind.Put, key, value);
        }
    }

    /// <summary>The key's TTL or sequence has changed, which leaves its revision as it is.</summary>
    public void OnTouch(ReadOnlySpan<byte> key)
    {
        if (_from is not null && !_isIncomplete)
        {
            Add(ChangeKind.Touched, key, value: []);
        }
    }

    /// <summary>A put of this batch is not recorded. Deletes still get their notes.</summary>
    public void DropBlock() => _isIncomplete = _from is not null;

    /// <summary>Before the delete enters the batch. An expired row that is still there counts as present.</summary>
    public void OnDelete(ReadOnlySpan<byte> key, ApplyBatch batch)
    {
        if (_from is null)
        {
            owner.Kept = default;
        }
        else if (!TryRead(batch, ColumnFamily.Data, key.ToArray(), out byte[]? row) || row is not null)
        {
            Add(ChangeKind.Delete, key, value: []);
            _unnoted.Add((key.ToArray(), owner.State.Revision));
        }
    }

    public void OnDeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        Forget(owner.State.Revision);
        if (_from is not null)
        {
            Add(ChangeKind.RangeDeleted, start, KeySpace.EndToUser(end));
        }
    }

    /// <summary>A delete of this revision has no note, or loses it in this batch.</summary>
    public void Forget(ulong revision) =>
        owner.Kept = owner.Kept.Exists ? owner.Kept with { Floor = Math.Max(owner.Kept.Floor, revision) } : default;

    /// <summary>Notes come last: the command's other effects write back the aux records that they have read.</summary>
    public void EndCommand(ApplyBatch batch)
    {
        foreach ((byte[] key, ulong revision) in _unnoted)
        {
            if (TryRead(batch, ColumnFamily.Aux, key, out byte[]? beside))
            {
                batch.Put(ColumnFamily.Aux, key, AuxRecord.WithNote(beside, new(revision, owner.Kept.Until))!);
                batch.HintExpiry(key, owner.Kept.Until, isLease: false);
            }
            else
            {
                Forget(revision);
            }
        }

        _unnoted.Clear();
    }

    /// <summary>After the batch was written. Null = there is no news, or an entry was applied by half.</summary>
    public FeedUpdate? Take()
    {
        AppliedState state = owner.State;
        RegionDescriptor region = owner.Record.Descriptor;
        FeedUpdate? update = !_hasNews || owner.Handle.Damage is not null ? null : new FeedUpdate(owner)
        {
            Block = !_isIncomplete && _from < state.Revision
                ? new ChangeBlock(KeyInterval.Of(region), _from.Value, state.Revision, _changes.Build())
                : null,
        };
        _hasNews = false;
        Clear();
        return update;
    }

    private void Clear()
    {
        _changes.Clear();
        _from = null;
        _unnoted.Clear();
        _valueBytes = 0;
        _isIncomplete = false;
    }

    private void Add(ChangeKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _changes.Add(kind, owner.State.Revision, KeySpace.ToUser(key), value);

    /// <summary>A region's only copy keeps serving around corrupt data; any other gives up (Damage law).</summary>
    private bool TryRead(ApplyBatch batch, ColumnFamily family, byte[] key, out byte[]? value)
    {
        try
        {
            value = batch.Read(family, key);
            return true;
        }
        catch (EngineDamagedException) when (DataDamage.IsOnlyCopy(owner.Handle.Descriptor))
        {
            value = null;
            return false;
        }
    }
}
