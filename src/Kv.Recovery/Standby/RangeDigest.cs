using Kv.Client;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Standby;

/// <summary>What primary and standby compare of a range: the values without a TTL, which no clock changes.</summary>
internal sealed class RangeDigest
{
    private readonly RowDigest _digest = new();

    public uint Value => _digest.Summary.Digest;

    public void Add(KvViewRow row)
    {
        if (row is { Value: not null, Expires: null })
        {
            _digest.Add(row);
        }
    }
}
