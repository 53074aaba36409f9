using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Watching;

namespace Kv.Simulation.Checks;

/// <summary>What a key held from a revision on; a null value is absent.</summary>
public sealed record KeyEffect(ulong Revision, ByteString? Value, Instant At, bool Expires = false);

/// <summary>The effects that apply had on user keys, on any store, whether or not their region was watched.</summary>
public sealed class EffectBook
{
    private readonly Dictionary<ByteString, List<KeyEffect>> _byKey = [];
    private readonly HashSet<Instant> _failedTurns = [];

    public IEnumerable<ByteString> Keys => _byKey.Keys;

    public IReadOnlyList<KeyEffect> Of(ByteString key) => _byKey[key];

    public KeyEffect? At(ByteString key, ulong revision) => _byKey[key].FindLast(one => one.Revision <= revision);

    /// <summary>The effects of a batch that the engine rejected are committed, but nobody can read them yet.</summary>
    public ulong LastReadable(ByteString key) => _byKey[key].FindLast(IsReadable)?.Revision ?? 0;

    public void OnApplyFailed(Instant now) => _failedTurns.Add(now);

    public void OnEffect(Instant now, ulong revision, byte[] key, byte[]? end, byte[]? stored)
    {
        if (key[0] != KeySpace.UserPrefix)
        {
            return;
        }

        var keys = KeyInterval.Of(key.AsSpan(1), KeySpace.EndToUser(end));
        if (stored is null)
        {
            foreach (ByteString deleted in end is null ? [keys.Start] : Keys.Where(keys.Contains).ToArray())
            {
                Add(deleted, new KeyEffect(revision, null, now));
            }

            return;
        }

        // A touch keeps the row's revision.
        var value = ByteString.CopyFrom(StoredValue.Read(stored, out ulong written, out ulong expiry));
        Add(keys.Start, new KeyEffect(written, value, now, expiry is > 0 and < StoredValue.Lease));
    }

    private bool IsReadable(KeyEffect effect) => !_failedTurns.Contains(effect.At);

    /// <summary>Other peers, and restarts, repeat what is known.</summary>
    private void Add(ByteString key, KeyEffect effect)
    {
        _byKey.TryAdd(key, []);
        List<KeyEffect> all = _byKey[key];
        if (all.Count == 0 || all[^1].Revision < effect.Revision)
        {
            all.Add(effect);
        }
        else if (all[^1].Revision == effect.Revision)
        {
            Instant at = IsReadable(all[^1]) ? all[^1].At : effect.At;
            all[^1] = effect with { At = at, Expires = effect.Expires || all[^1].Expires };
        }
    }
}
