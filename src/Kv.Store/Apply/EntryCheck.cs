using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Apply;

/// <summary>Finds out whether this version can apply an entry, and whether that reads keys.</summary>
internal static class EntryCheck
{
    /// <summary>Whether the entry may change a region's range or peers. One that cannot be read counts.</summary>
    public static bool ChangesRegion(Raft.Entry entry)
    {
        if (entry.Kind != Raft.EntryKind.Normal || !RegionCommandCodec.IsOne(entry.Data.Span))
        {
            return entry.Kind == Raft.EntryKind.ConfChange;
        }

        FirstUnknown(entry.Data.Span, false, out _, out RegionCommand? command);
        return !RegionOrders.IsOne(command?.KindCase);
    }

    /// <summary>
    /// Walks the entry once before anything of it takes effect, so that an unknown command stops it whole.
    /// </summary>
    public static string? FirstUnknown(
        ReadOnlySpan<byte> data, bool deletesRead, out bool reads, out RegionCommand? change)
    {
        reads = false;
        change = null;
        try
        {
            if (RegionCommandCodec.IsOne(data))
            {
                change = RegionCommandCodec.Read(data);
                return null;
            }

            var reader = new EntryReader(data);
            while (reader.TryRead(out CommandReader command))
            {
                reads |= command.Identity.Session == IdempotencyKeys.SessionId;
                if (command.IsPlain)
                {
                    while (command.TryRead(out MutationKind kind, out _, out _))
                    {
                        reads |= deletesRead && kind == MutationKind.Delete;
                    }
                }
                else
                {
                    reads = true;
                    while (command.TryRead(out _))
                    {
                    }
                }
            }

            return null;
        }
        catch (UnknownCommandException e)
        {
            return e.Message;
        }
        catch (MalformedDataException e)
        {
            return e.Message;
        }
    }
}
