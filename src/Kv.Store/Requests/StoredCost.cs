// Owns the estimate of what a write causes beyond its own bytes: the stored values that apply will read, return and
// write again. The leader looks their sizes up before it proposes the write (Memory law). Other writes may come in
// between, so it is only an estimate, and nothing that is applied depends on it.
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed class StoredCost(IEngine engine, IReadOnlyList<Mutation> mutations, List<byte[]> keys)
{
    /// <summary>More is not read on the thread that received the request, which many requests share.</summary>
    private const int InlineBytesMax = 2 * 1024 * 1024;
    private const int InlineCountMax = 256;

    /// <summary>Only a key's last value reaches the disk, so a repeated rewrite counts this part of its size.</summary>
    private const int RepeatParts = 4;

    /// <summary>The sizes that earlier mutations of the write have found or left.</summary>
    private readonly Dictionary<ByteString, int>? _sizes = mutations.Count > 1 ? [] : null;

    private readonly HashSet<ByteString>? _rewritten = mutations.Count > 1 ? [] : null;

    private int _next;
    private int _foundBytes;
    private long _returnedBytes;
    private int _largestReturned;

    public long ReadBytes { get; private set; }

    public long RewrittenBytes { get; private set; }

    /// <summary>A response has one value of any size, and further ones up to a bound.</summary>
    public long ReturnedBytes => Math.Min(_returnedBytes, Math.Max(_largestReturned, GuardedWrite.ValueBytesMax));

    public static bool ReadsValues(IReadOnlyList<Mutation> mutations)
    {
        for (int i = 0; i < mutations.Count; i++)
        {
            if (MutationKinds.Of(mutations[i].Kind).ReadsValue)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Measures without the disk. False = <see cref="MeasureNext"/> has to continue.</summary>
    public bool TryMeasureCached()
    {
        for (; _next < mutations.Count; _next++)
        {
            if (_next == InlineCountMax || ReadBytes > InlineBytesMax || !TryAdd(mayWait: false))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Measures one more mutation; false = it was the last. Beyond <paramref name="readBytesMax"/>, only the values
    /// that are rewritten count.
    /// </summary>
    public bool MeasureNext(long readBytesMax)
    {
        if (ReadBytes <= readBytesMax || MutationKinds.Of(mutations[_next].Kind).RewritesValue)
        {
            TryAdd(mayWait: true);
        }

        _next++;
        return _next < mutations.Count;
    }

    private bool TryAdd(bool mayWait)
    {
        Mutation mutation = mutations[_next];
        MutationRow kind = MutationKinds.Of(mutation.Kind);
        if (!kind.ReadsValue)
        {
            if (!mutation.Value.IsEmpty)
            {
                _sizes?[mutation.Key] = mutation.Value.Length;
            }

            return true;
        }

        if (!TryFindSize(mutation.Key, mayWait, out int size))
        {
            return false;
        }

        ReadBytes += size;
        if (kind.ReturnsValue)
        {
            _returnedBytes += size;
            _largestReturned = Math.Max(_largestReturned, size);
        }

        if (kind.RewritesValue)
        {
            RewrittenBytes += _rewritten?.Add(mutation.Key) == false ? size / RepeatParts : size;
            size += mutation.Value.Length;
        }
        else if (!mutation.Value.IsEmpty)
        {
            size = mutation.Value.Length;
        }

        _sizes?[mutation.Key] = size;
        return true;
    }

    private bool TryFindSize(ByteString userKey, bool mayWait, out int size)
    {
        if (_sizes is not null && _sizes.TryGetValue(userKey, out size))
        {
            return true;
        }

        _foundBytes = 0;
        bool isKnown = true;
        try
        {
            if (mayWait)
            {
                engine.TryRead(ColumnFamily.Data, keys[_next], this, NoteSize);
            }
            else
            {
                isKnown = engine.TryReadCached(
                    ColumnFamily.Data, keys[_next], this, NoteSize) != CachedRead.NotInMemory;
            }
        }
        catch (EngineDamagedException)
        {
            // Apply meets it again, and knows what to do (Damage law).
        }

        size = _foundBytes;
        return isKnown;
    }

    private static void NoteSize(ReadOnlySpan<byte> stored, StoredCost cost) =>
        cost._foundBytes = StoredValue.Read(stored, out _).Length;
}
