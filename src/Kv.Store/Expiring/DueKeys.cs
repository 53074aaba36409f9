// Owns one visit of the sweeper to a region: it reads due slices from one view, and collects the keys of one removal.
// Invariant: a lease is due only after its full time under this leader (Expiry law).
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Expiring;

/// <summary>The result of reading a slice.</summary>
internal sealed class SliceRead(byte[] start)
{
    /// <summary>The rows that were read and stay.</summary>
    public ExpirySlice Slice { get; } = new(start) { Due = ExpirySchedule.Never };

    /// <summary>The first row that was not read; null = there is none.</summary>
    public byte[]? RestStart { get; set; }

    /// <summary>The earliest time at which a postponed key was due.</summary>
    public ulong PostponedSince { get; set; } = ExpirySchedule.Never;
}

/// <param name="since">Read before the view was taken, so the view has all renewals of earlier leaders.</param>
/// <param name="view">Of the engine.</param>
/// <param name="schedule">Of the region.</param>
/// <param name="clock">The store's.</param>
/// <param name="isAwake">False = the removal of keys without a lease is postponed.</param>
internal sealed class DueKeys(
    LeaseStart? since, IEngineReader view, ExpirySchedule schedule, RegionClock clock, bool isAwake)
{
    /// <summary>An entry of the usual size.</summary>
    private const int KeyBytesMax = 32 * 1024;

    // In rows of aux that take as long to read. A due key counts with its removal.
    private const int SliceCost = 32;
    private const int DueKeyCost = 24;
    private const int BytesPerCost = 512;

    /// <summary>A slice rests so long after a read, so that its keys are removed together.</summary>
    private const ulong RestMicroseconds = 100_000;

    /// <summary>Between two looks at a lock in a read-only region.</summary>
    private const ulong ReadOnlyMicroseconds = 1_000_000;

    /// <summary>After a read that met corruption, which others repair.</summary>
    private const ulong DamagedMicroseconds = 60_000_000;

    private readonly ulong _now = clock.Now(schedule.Region);
    private int _keyBytes;

    // The header of the value that was read last.
    private ulong _revision;
    private ulong _expiry;
    private bool _isLock;

    public List<DueValue> Keys { get; } = [];

    /// <summary>The work so far, in rows of aux.</summary>
    public int Cost { get; private set; }

    /// <summary>Reads due slices until the removal is full, or the work has reached its bound.</summary>
    public void Collect(bool needsLease, int rowsMax, int costMax)
    {
        while (HasRoom(costMax) && schedule.FindDue(_now, needsLease) is { } slice)
        {
            var read = new SliceRead(slice.Start);
            try
            {
                Read(slice, read, rowsMax, costMax);
            }
            catch (EngineDamagedException e)
            {
                Keep(read, _now + (e is TableDroppedException ? RestMicroseconds : DamagedMicroseconds));
            }

            Cost += SliceCost;
            schedule.Replace(slice, read, rowsMax);
        }
    }

    private bool HasRoom(int costMax) => Cost < costMax && _keyBytes < KeyBytesMax;

    private void Read(ExpirySlice slice, SliceRead read, int rowsMax, int costMax)
    {
        bool checksValues = slice.DeleteCount == ExpirySlice.DeletesMax;
        read.Slice.DeleteCount = checksValues ? 0 : slice.DeleteCount;
        byte[] end = schedule.EndOf(slice);
        using IEngineIterator rows = view.Iterate(ColumnFamily.Aux, slice.Start, end);
        using var values = new NearbyReads(view, ColumnFamily.Data, slice.Start, end);
        for (rows.SeekToFirst(); rows.Valid && read.Slice.RowCount < rowsMax && HasRoom(costMax); rows.Next())
        {
            ReadOnlySpan<byte> record = rows.Value;
            Cost += 1 + ((rows.Key.Length + record.Length) / BytesPerCost);
            if (rows.Key.SequenceEqual(slice.LeaseKey))
            {
                read.Slice.LeaseKey = slice.LeaseKey;
            }

            ulong due = DueOf(record);
            if (due <= _now)
            {
                byte[] key = rows.Key.ToArray();
                ReadHeader(values, key);
                Judge(key, record, read);
            }
            else if (checksValues && AuxRecord.ReadExpiry(record) > 0 && !ReadHeader(values, rows.Key.ToArray()))
            {
                Remove(new DueValue(rows.Key.ToArray(), 0));
            }
            else
            {
                Keep(read, due);
            }
        }

        read.RestStart = rows.Valid ? rows.Key.ToArray() : null;
    }

    /// <summary>Returns when the record's TTL or its delete note ends, whichever is first.</summary>
    public static ulong DueOf(ReadOnlySpan<byte> record)
    {
        ulong expiry = AuxRecord.ReadExpiry(record);
        DeleteNote note = AuxRecord.ReadNote(record);
        return Math.Min(
            expiry == 0 ? ExpirySchedule.Never : expiry,
            note.Revision == 0 ? ExpirySchedule.Never : note.Until);
    }

    private void Judge(byte[] key, ReadOnlySpan<byte> record, SliceRead read)
    {
        bool isLease = (_expiry & StoredValue.Lease) != 0;
        ulong end = AuxRecord.ReadExpiry(record);
        if (isLease && end <= _now)
        {
            JudgeLease(key, end, read);
        }
        else if (isAwake || isLease || DueOf(record) <= schedule.ResumedAt)
        {
            Remove(new DueValue(key, _revision));
        }
        else
        {
            read.Slice.RowCount++;
            read.Slice.PostponedCount++;
            read.PostponedSince = Math.Min(read.PostponedSince, DueOf(record));
        }
    }

    private void JudgeLease(byte[] key, ulong noted, SliceRead read)
    {
        read.Slice.LeaseKey = key;
        RegionHandle region = schedule.Region;
        if (since is null || since.Term != region.Leader.Term || since.Version != region.Descriptor.Epoch.Version)
        {
            // The leader has yet to apply all renewals.
            Keep(read, _now);
            return;
        }

        if (_isLock && region.WriteMode is { Kind: not Protocol.V1.WriteModeKind.Writable })
        {
            // No holder can renew, as in an outage.
            Keep(read, _now + ReadOnlyMicroseconds);
            return;
        }

        ulong leaseMicroseconds = (_expiry & ~StoredValue.Lease) * 1_000;
        ulong begin = Math.Max(since.RegionTime, clock.PutForwardTo);
        ulong end = Math.Max(begin, _isLock ? region.WriteModeSince : 0) + leaseMicroseconds;
        if (end <= _now)
        {
            Remove(new DueValue(key, _revision, noted));
        }
        else
        {
            Keep(read, end);
        }
    }

    /// <summary>False = the key has no value.</summary>
    private bool ReadHeader(NearbyReads values, byte[] key)
    {
        (_revision, _expiry) = (0, 0);
        Cost += DueKeyCost;
        return values.TryRead(key, this, static (stored, keys) =>
        {
            keys._isLock = LockMarks.HasMark(StoredValue.Read(stored, out keys._revision, out keys._expiry));
            keys.Cost += stored.Length / BytesPerCost;
        });
    }

    private void Keep(SliceRead read, ulong due)
    {
        if (due != ExpirySchedule.Never)
        {
            schedule.HasHadTtls = true;
        }

        read.Slice.RowCount++;
        read.Slice.Due = Math.Min(read.Slice.Due, Math.Max(due, _now + RestMicroseconds));
    }

    private void Remove(DueValue value)
    {
        Keys.Add(value);
        _keyBytes += value.Key.Length;
    }
}
