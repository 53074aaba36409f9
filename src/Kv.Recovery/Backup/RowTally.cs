using Kv.Base;
using Kv.Client;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Counts the rows of a region, and sees to it that they rise and lie in its range.</summary>
internal sealed class RowTally(BackupRegion region)
{
    private ReadOnlyMemory<byte> _last;

    public long RowCount { get; private set; }

    public long Bytes { get; private set; }

    /// <exception cref="MalformedDataException">The row does not belong here.</exception>
    public void Add(KvViewRow row)
    {
        if (row.Key.IsEmpty || KeyOrder.Instance.Compare(row.Key, RowCount == 0 ? region.Start : _last) < 0
            || (RowCount > 0 && row.Key.Span.SequenceEqual(_last.Span)))
        {
            throw new MalformedDataException($"key {ByteText.Format(row.Key.Span)} is not after the previous key");
        }

        if (region.End.Length > 0 && KeyOrder.Instance.Compare(row.Key, region.End) >= 0)
        {
            throw new MalformedDataException($"key {ByteText.Format(row.Key.Span)} is outside the region");
        }

        if (row.Revision > region.Revision)
        {
            throw new MalformedDataException(
                $"key {ByteText.Format(row.Key.Span)} has revision {row.Revision}, above the region's");
        }

        _last = row.Key;
        RowCount++;
        Bytes += RowCodec.BytesOf(row);
    }
}
