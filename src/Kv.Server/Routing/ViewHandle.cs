// Owns the text by which a caller names an open view: where each region's part is kept. Any store can read it from
// that.
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

internal static class ViewHandle
{
    private const byte Format = 4;

    public static string Write(IReadOnlyList<ViewPart> parts) => OpaqueText.Write(Format, output =>
    {
        output.WriteFixed64(parts[0].ViewId);
        output.WriteBytes(ViewReader.KeysOf(parts[0]).Start);
        foreach (ViewPart part in parts)
        {
            output.WriteBytes(ViewReader.KeysOf(part).End);
            output.WriteUInt64(part.Region.Id);
            output.WriteUInt64(part.Opened.Index);
            output.WriteUInt64(part.RegionTime);
            output.WriteUInt32((uint)part.StoreIds.Count);
            part.StoreIds.ToList().ForEach(output.WriteUInt64);
            List<TransactionId> hashed = WithoutPlainIds(part.Committed);
            output.WriteUInt32((uint)hashed.Count);
            hashed.ForEach(output.WriteMessage);
        }
    });

    /// <exception cref="GatewayException">The text is no view.</exception>
    public static List<ViewPart> Parse(string text) => OpaqueText.Read(text, Format, "view", static input =>
    {
        ulong viewId = input.ReadFixed64();
        List<ViewPart> parts = [];
        for (ReadOnlyMemory<byte> start = input.ReadBytes().Memory; !input.IsAtEnd; start = parts[^1].End)
        {
            ReadOnlyMemory<byte> end = input.ReadBytes().Memory;
            var opened = new ViewStepResult { Region = new Region { Id = input.ReadUInt64() } };
            (opened.Index, opened.RegionTime) = (input.ReadUInt64(), input.ReadUInt64());
            ulong[] storeIds = [.. Repeat(input.ReadUInt32(), input.ReadUInt64)];
            var part = new ViewPart(viewId, start, end, opened, storeIds)
            {
                Committed = [.. Repeat(input.ReadUInt32(), () => TransactionId.Parser.ParseFrom(input.ReadBytes()))],
            };
            OpaqueText.Require(!ViewReader.KeysOf(part).IsEmpty && (parts.Count == 0 || !start.IsEmpty));
            parts.Add(part);
        }

        OpaqueText.Require(parts.Count > 0);
        return parts;
    });

    /// <summary>
    /// The store's own client gets the plain id of a transaction beside the hashed one. That is a secret (Access law).
    /// </summary>
    private static List<TransactionId> WithoutPlainIds(IReadOnlyList<TransactionId> ids)
    {
        HashSet<TransactionId> all = [.. ids];
        return [.. ids.Where(id => !all.Contains(TransactionIdentity.FromMessage(id)!.Value.Hashed().ToMessage()))];
    }

    /// <summary>A forged count takes no memory: the reads fail at the end of the text.</summary>
    private static IEnumerable<T> Repeat<T>(uint count, Func<T> read)
    {
        for (uint left = count; left > 0; left--)
        {
            yield return read();
        }
    }
}
