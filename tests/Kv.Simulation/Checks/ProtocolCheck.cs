using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Wire;

namespace Kv.Simulation.Checks;

/// <summary>
/// Binaries of two protocols side by side. Both are today's code here, so this looks for what the older one must never
/// be sent (Apply law).
/// </summary>
internal static class ProtocolCheck
{
    /// <summary>Why a store must not be sent the envelope; null = it may.</summary>
    /// <param name="envelope">As it arrives.</param>
    /// <param name="program">The newest protocol version that the receiver knows.</param>
    public static string? WhyNotFor(StoreEnvelope envelope, uint program)
    {
        if (program == ProtocolVersion.Newest)
        {
            return null;
        }

        // A corrupt entry is left out of the rows.
        List<AppendRow> rows = [];
        foreach (AppendRows appends in envelope.Appends)
        {
            AppendRow.TryDecode(appends, rows);
        }

        foreach (Entry entry in rows.SelectMany(static row => row.Message.Entries))
        {
            if (entry.Kind == EntryKind.Normal && entry.Data.Length > 0 && VersionOf(entry.Data.Span) > program)
            {
                return $"entry {entry.Index} needs protocol {VersionOf(entry.Data.Span)}, and its program knows "
                    + $"up to {program}";
            }
        }

        return null;
    }

    private static uint VersionOf(ReadOnlySpan<byte> entry)
    {
        if (RegionCommandCodec.IsOne(entry))
        {
            return RegionCommandCodec.Read(entry).RecordsPromotion
                ? ProtocolVersion.OneCluster
                : ProtocolVersion.Oldest;
        }

        var reader = new EntryReader(entry);
        while (reader.TryRead(out CommandReader command))
        {
            if (command.IsPrimaryOnly)
            {
                return ProtocolVersion.OneCluster;
            }
        }

        return ProtocolVersion.Oldest;
    }
}
