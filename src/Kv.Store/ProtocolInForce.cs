// Owns what this store knows of the protocol version in force: the one that all stores of the cluster know, and by
// which leaders decide what they write and say (Apply law). Invariants: it never falls; it is durable here before
// anything that it introduced is written or sent; apply never asks for it.
using System.Buffers.Binary;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Store.Meta;

namespace Kv.Store;

/// <summary>The protocol version in force, as one store knows it. Safe from any thread.</summary>
public sealed class ProtocolInForce
{
    private const byte Format = 1;
    private const int RowBytes = 5;

    // Written by the durability pump, and before the store runs.
    private uint _current;

    // Only raised, by any thread, atomically.
    private uint _heard;

    /// <param name="current">In force now.</param>
    /// <param name="newest">The newest that this store knows; only tests name another than the program's.</param>
    public ProtocolInForce(uint current = ProtocolVersion.Newest, uint newest = ProtocolVersion.Newest)
    {
        Invariant.Require(current >= ProtocolVersion.Oldest);
        _current = current;
        _heard = current;
        Newest = newest;
    }

    /// <summary>The newest version that this store knows.</summary>
    public uint Newest { get; }

    /// <summary>What the store may write and say.</summary>
    public uint Current => Volatile.Read(ref _current);

    /// <summary>Whether a newer version was heard of, which is not durable here yet.</summary>
    public bool HasNews => Volatile.Read(ref _heard) > _current;

    /// <summary>
    /// Reads the directory's row. A version below the oldest, or none, is first raised to the oldest, durably. That
    /// converts no data, since each entry and row names its format.
    /// </summary>
    /// <exception cref="MalformedDataException">The row is of an unknown format.</exception>
    public static ProtocolInForce Load(IEngine engine, uint newest = ProtocolVersion.Newest)
    {
        ArgumentNullException.ThrowIfNull(engine);
        uint stored = engine.Get(ColumnFamily.Meta, MetaKeys.Protocol) switch
        {
            null => 0,
            { Length: RowBytes } row when row[0] == Format => BinaryPrimitives.ReadUInt32LittleEndian(row.AsSpan(1)),
            _ => throw new MalformedDataException("the protocol version active is written in an unknown format"),
        };
        if (stored < ProtocolVersion.Oldest)
        {
            using IEngineBatch batch = engine.NewBatch();
            Add(batch, ProtocolVersion.Oldest);
            engine.Write(batch, sync: true);
        }

        return new ProtocolInForce(Math.Max(stored, ProtocolVersion.Oldest), newest);
    }

    /// <summary>Adds the version to the batch, or the oldest one if the cluster's is below it.</summary>
    public static void Add(IEngineBatch batch, uint version)
    {
        ArgumentNullException.ThrowIfNull(batch);
        Span<byte> row = stackalloc byte[RowBytes];
        row[0] = Format;
        BinaryPrimitives.WriteUInt32LittleEndian(row[1..], Math.Max(version, ProtocolVersion.Oldest));
        batch.Put(ColumnFamily.Meta, MetaKeys.Protocol, row);
    }

    /// <summary>
    /// Somebody in the cluster says that this version is in force. It is used as soon as that is durable here.
    /// </summary>
    public void Hear(uint version)
    {
        uint known = Volatile.Read(ref _heard);
        while (version > known && version <= Newest)
        {
            uint seen = Interlocked.CompareExchange(ref _heard, version, known);
            if (seen == known)
            {
                return;
            }

            known = seen;
        }
    }

    /// <summary>
    /// Why this store and another one must not talk, and what to do about it; null = they may. Both have to know what
    /// is in force, of which either may have heard first.
    /// </summary>
    /// <param name="self">This store.</param>
    /// <param name="other">The other one.</param>
    /// <param name="inForce">What is in force as the other one says.</param>
    /// <param name="newest">The newest version that it knows.</param>
    public string? WhyNotWith(StoreId self, StoreId other, uint inForce, uint newest)
    {
        uint version = Math.Max(inForce, Current);
        return newest < version ? TooOld(other, newest, version)
            : Newest < version ? TooOld(self, Newest, version)
            : null;
    }

    /// <summary>Adds news to the batch; <see cref="OnDurable"/> gets the answer once that is synced.</summary>
    internal uint AddNews(IEngineBatch batch)
    {
        uint version = Volatile.Read(ref _heard);
        if (version > _current)
        {
            Add(batch, version);
        }

        return version;
    }

    internal void OnDurable(uint version) => Volatile.Write(ref _current, version);

    private static string TooOld(StoreId store, uint knows, uint version) =>
        $"protocol {version} is active in the cluster, and the binary of store {store} supports up to {knows}: upgrade "
            + $"store {store}";
}
