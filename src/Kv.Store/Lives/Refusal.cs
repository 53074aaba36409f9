// Owns the durable word that a folder must not serve again because it is an older copy of itself (Life law) or was
// declared lost (Lost law), and the way on for an administrator who has no better one.
using System.Buffers.Binary;
using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

/// <param name="Incarnation">The newest start of the store that others remember.</param>
/// <param name="Text">Who said so, and what to do, for people.</param>
internal sealed record Refusal(ulong Incarnation, string Text)
{
    public static Refusal? Read(IEngineReader engine) =>
        engine.Get(ColumnFamily.Meta, MetaKeys.Refusal) is not { } bytes ? null
        : bytes.Length >= sizeof(ulong)
            ? new Refusal(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes), Encoding.UTF8.GetString(bytes.AsSpan(sizeof(ulong))))
        : throw new MalformedDataException($"the refusal of {bytes.Length} bytes is not of a known format");

    /// <summary>Durable on return.</summary>
    public void Write(IEngine engine)
    {
        byte[] bytes = new byte[sizeof(ulong) + Encoding.UTF8.GetByteCount(Text)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Incarnation);
        Encoding.UTF8.GetBytes(Text, bytes.AsSpan(sizeof(ulong)));
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(ColumnFamily.Meta, MetaKeys.Refusal, bytes);
        engine.Write(batch, sync: true);
    }
}
