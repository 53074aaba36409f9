// Owns a reader that keeps a copy of a key range. It stalls, and resumes from the text of its cursor. After each batch
// the copy must be what apply had made of each key at the cursor's revision (Change law).
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Workload;

internal sealed class SimWatcher(
    ClientPump pump, EventQueue events, DeterministicRandom random, EffectBook effects, Ledger ledger,
    Action<string> problem)
{
    private readonly KeyInterval _range = random.Chance(0.5)
        ? KeyInterval.All
        : KeyInterval.Of([(byte)random.Next(0, 128)], [(byte)random.Next(128, 256)]);

    private readonly Dictionary<ByteString, Change> _copy = [];
    private readonly Queue<KvChanges> _unread = new();
    private KvCursor _cursor = new(0, RevisionMap.Zero);
    private WatchOperation? _watch;
    private Action? _checkCurrent;
    private bool _isStalled;
    private bool _isStopped;
    private bool _hasBeenCurrent;

    /// <summary>Stores keep all changes and nothing fails, so after the first rows no put may be missing.</summary>
    public required bool ExpectsEveryChange { get; init; }

    /// <summary>From now on it reads without pauses.</summary>
    public bool IsSettling { get; set; }

    public List<string> Seen { get; } = [];

    /// <summary>Null = the copy has the last change of every key that was written before the call.</summary>
    public Func<string?> ExpectAll()
    {
        (ByteString Key, ulong Revision)[] last =
            [.. effects.Keys.Where(_range.Contains).Select(key => (key, effects.LastReadable(key)))];
        return () => last.Where(one => _cursor.Revisions[one.Key] < one.Revision)
            .Select(one => $"lacks revision {one.Revision} of {Name(one.Key)}").FirstOrDefault();
    }

    public void Begin() => events.After(random.Next(1, 4_000) * 1_000_000L, "watcher", () =>
    {
        if (_isStopped)
        {
            return;
        }

        _isStalled = !IsSettling && random.Chance(0.3);
        if (!IsSettling && random.Chance(0.4))
        {
            _watch?.Cancel();
            _watch = null;
            _unread.Clear();
        }

        Read();
        if (!_isStalled && _watch is null or { IsCompleted: true })
        {
            Open();
        }

        Begin();
    });

    public void Stop()
    {
        _isStopped = true;
        _watch?.Cancel();
        _watch = null;
    }

    private static string Name(ByteString key) => Convert.ToHexString(key.Span);

    private void Open()
    {
        Func<string?> whyNot = ExpectAll();
        (ByteString Key, string Text)[] committed =
            [.. ledger.AcknowledgedAppends.Where(one => _range.Contains(one.Key))];
        _checkCurrent = () =>
        {
            Require(whyNot() is null, () => $"is current, and {whyNot()}");
            foreach ((ByteString key, string text) in committed)
            {
                Require(
                    _copy.GetValueOrDefault(key)?.Value.ToStringUtf8().Contains(text) == true,
                    () => $"is current, and lacks what a transaction appended to {Name(key)}");
            }
        };
        var options = new KvWatchOptions
        {
            From = KvCursor.Parse(_cursor.ToString()),
            BufferBytes = IsSettling ? 1 << 20 : 256 << random.Next(0, 12),
        };
        WatchOperation? watch = null;
        _watch = watch = new WatchOperation(_range, options, batch =>
        {
            if (watch == _watch)
            {
                _unread.Enqueue(batch);
                Read();
            }
        });
        pump.Submit(watch);
    }

    private void Read()
    {
        while (!_isStalled && _unread.TryDequeue(out KvChanges? batch))
        {
            _watch!.OnRead(batch);
            foreach (Change change in batch.Response.Changes)
            {
                Apply(change, batch.Response);
            }

            foreach (ByteString key in effects.Keys.Where(_range.Contains))
            {
                Check(key, batch);
            }

            _cursor = batch.Cursor;
            Seen.Add(batch.Any(one => one.Kind == KvChangeKind.Reset) ? "reset" : batch.IsFolded ? "folded" : "live");
            if (batch.IsCurrent)
            {
                _checkCurrent?.Invoke();
                (_checkCurrent, _hasBeenCurrent) = (null, true);
            }
        }
    }

    private void Apply(Change change, ChangesResponse all)
    {
        if (change.Kind is ChangeKind.Reset or ChangeKind.RangeDeleted)
        {
            _copy.Keys.Where(new KeyInterval(change.Key, change.EndKey).Contains).ToList()
                .ForEach(key => _copy.Remove(key));
            return;
        }

        bool isNew = change.Revision > _cursor.Revisions[change.Key] || all.Changes.Any(
            one => one.Kind == ChangeKind.Reset && new KeyInterval(one.Key, one.EndKey).Contains(change.Key));
        _copy.Remove(change.Key, out Change? before);
        Require(
            isNew && _range.Contains(change.Key) && change.Revision >= (before?.Revision ?? 0),
            () => $"got revision {change.Revision} of {Name(change.Key)} twice, late or unasked");
        if (change.Kind == ChangeKind.Put)
        {
            _copy[change.Key] = change;
        }
    }

    private void Check(ByteString key, KvChanges batch)
    {
        (ulong from, ulong to) = (_cursor.Revisions[key], batch.Cursor.Revisions[key]);
        Require(to >= from, () => $"went back from revision {from} to {to} at {Name(key)}");
        KeyEffect? truth = effects.At(key, to);
        Require(
            _copy.TryGetValue(key, out Change? held)
                ? truth?.Revision == held.Revision && truth.Value == held.Value
                : truth?.Value is null || truth.Expires,
            () => $"has revision {held?.Revision} of {Name(key)} at {to} (from {from}), where apply had {truth}");
        Require(
            (batch.IsFolded && !(ExpectsEveryChange && _hasBeenCurrent)) || to == from || effects.Of(key)
                .Where(one => one.Revision > from && one.Revision <= to && one.Value is not null)
                .All(put => batch.Response.Changes.Any(one => one.Key == key && one.Revision == put.Revision)),
            () => $"missed a put of {Name(key)} between revisions {from} and {to}");
    }

    private void Require(bool holds, Func<string> what)
    {
        if (!holds)
        {
            problem("a watcher " + what());
        }
    }
}
