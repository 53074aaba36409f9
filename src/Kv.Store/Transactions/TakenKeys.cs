using Google.Protobuf;

namespace Kv.Store.Transactions;

/// <summary>How the earlier requests of a queue use keys and ranges.</summary>
internal sealed class TakenKeys
{
    private readonly Dictionary<ByteString, KeyUse> _keys = [];
    private readonly List<KeyClaim> _ranges = [];

    public void Clear()
    {
        _keys.Clear();
        _ranges.Clear();
    }

    public void Add(KeyClaim claim)
    {
        if (claim.End is null)
        {
            _keys[claim.Key] = _keys.GetValueOrDefault(claim.Key) | claim.Use;
        }
        else
        {
            _ranges.Add(claim);
        }
    }

    /// <summary>All uses of the claim's keys.</summary>
    public KeyUse UsesOf(KeyClaim claim)
    {
        KeyUse uses = _keys.GetValueOrDefault(claim.Key);
        foreach (KeyClaim range in _ranges)
        {
            uses |= range.Overlaps(claim) ? range.Use : KeyUse.None;
        }

        if (claim.End is not null)
        {
            foreach ((ByteString key, KeyUse use) in _keys)
            {
                uses |= claim.Overlaps(new KeyClaim(key, use)) ? use : KeyUse.None;
            }
        }

        return uses;
    }
}
