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
    private readonly Dictionary<(ByteString Key, ulong Revision), List<Func<bool>>> _isPublishedAt = [];
    private readonly HashSet<(ByteString Key, ulong Revision, ByteString? Value)> _known = [];

    public IEnumerable<ByteString> Keys => _byKey.Keys;

    public IReadOnlyList<KeyEffect> Of(ByteString key) => _byKey[key];

    public KeyEffect? At(ByteString key, ulong revision) => _byKey[key].FindLast(one => one.Revision <= revision);

    /// <summary>A batch that is being built, or that the engine has rejected, is committed but not readable.</summary>
    public ulong LastReadable(ByteString key) => _byKey[key].FindLast(one => IsReadable(key, one))?.Revision ?? 0;

    public void OnEffect(Instant now, ulong revision, byte[] key, byte[]? end, byte[]? stored, Func<bool> isPublished)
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
                Add(deleted, new KeyEffect(revision, null, now), isPublished);
            }

            return;
        }

        // A touch keeps the row's revision.
        var value = ByteString.CopyFrom(StoredValue.Read(stored, out ulong written, out ulong expiry));
        Add(keys.Start, new KeyEffect(written, value, now, expiry is > 0 and < StoredValue.Lease), isPublished);
    }

    private bool IsReadable(ByteString key, KeyEffect effect) =>
        _isPublishedAt[(key, effect.Revision)].Exists(static isPublished => isPublished());

    /// <summary>
    /// Other peers, and restarts, repeat what is known. They may pause between two effects of one command on a key.
    /// </summary>
    private void Add(ByteString key, KeyEffect effect, Func<bool> isPublished)
    {
        _isPublishedAt.TryAdd((key, effect.Revision), []);
        _isPublishedAt[(key, effect.Revision)].Add(isPublished);
        _byKey.TryAdd(key, []);
        List<KeyEffect> all = _byKey[key];
        bool isNew = _known.Add((key, effect.Revision, effect.Value));
        if (all.Count == 0 || all[^1].Revision < effect.Revision)
        {
            all.Add(effect);
        }
        else if (all[^1].Revision == effect.Revision)
        {
            all[^1] = all[^1] with
            {
                Value = isNew ? effect.Value : all[^1].Value,
                Expires = effect.Expires || all[^1].Expires,
            };
        }
    }
}
