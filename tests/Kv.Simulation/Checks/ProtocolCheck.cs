using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Simulation.Checks;

/// <summary>
/// Programs of several versions side by side. All of them are today's code here: so what an older one cannot say or
/// read is left out on the way, and what it must never be sent is looked for (Apply law).
/// </summary>
internal static class ProtocolCheck
{
    /// <summary>What the first release says, or understands, of an envelope.</summary>
    public static StoreEnvelope AsOfTheFirstRelease(StoreEnvelope envelope)
    {
        StoreEnvelope old = envelope.Clone();
        old.Life = 0;
        old.Frame = 0;
        old.Held = null;
        old.Checked = null;
        if (old.Heartbeat is { } heartbeat)
        {
            heartbeat.ProtocolVersion = 0;
            heartbeat.Link = null;
            heartbeat.Disk = DiskState.Roomy;
        }

        if (old.Report is { } report)
        {
            report.NewestProtocol = 0;
        }

        foreach (SnapshotAnswer answer in old.SnapshotAnswers)
        {
            answer.ClearGapRound();
        }

        return old;
    }

    /// <summary>Why a store must not be sent the envelope; null = it may.</summary>
    /// <param name="envelope">As it arrives.</param>
    /// <param name="program">The newest protocol version that the receiver knows.</param>
    public static string? WhyNotFor(StoreEnvelope envelope, uint program)
    {
        if (program == ProtocolVersion.Newest)
        {
            return null;
        }

        if (envelope.Forwarded.Count > 0 && program < ProtocolVersion.Forwarding)
        {
            return $"a forwarded request needs protocol {ProtocolVersion.Forwarding}";
        }

        if (envelope.Appends.Count > 0 && program < ProtocolVersion.AppendRows)
        {
            return $"rows of appends need protocol {ProtocolVersion.AppendRows}";
        }

        if (envelope.Report is { Skipping.Count: > 0 } && program < ProtocolVersion.SkippedRows)
        {
            return $"skipped rows need protocol {ProtocolVersion.SkippedRows}";
        }

        bool hasFlowControl = envelope.Heartbeat is { WritePressure: not null } or { StuckMs: > 0 }
            || envelope.Report is { WritePressure: not null } or { NotReady.Length: > 0 }
            || envelope.Report is { Hangs: true } or { Receiving.Count: > 0 };
        if (hasFlowControl && program < ProtocolVersion.FlowControl)
        {
            return $"a store's write pressure and readiness need protocol {ProtocolVersion.FlowControl}";
        }

        foreach (RaftEntry entry in envelope.Messages.SelectMany(static message => message.Entries))
        {
            // A damaged one is refused by its checksum.
            if (entry.Kind == (uint)EntryKind.Normal && entry.Data.Length > 0
                && Crc32C.Compute(entry.Data.Span) == entry.DataCrc && VersionOf(entry.Data.Span) > program)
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
            RegionCommand order = RegionCommandCodec.Read(entry);
            return order.KindCase switch
            {
                _ when order.RecordsPromotion => ProtocolVersion.OneCluster,
                RegionCommand.KindOneofCase.Compare => ProtocolVersion.Lives,
                RegionCommand.KindOneofCase.OpenView or RegionCommand.KindOneofCase.RaiseRevision =>
                    ProtocolVersion.Views,
                RegionCommand.KindOneofCase.KeepChanges => ProtocolVersion.Watch,
                _ => ProtocolVersion.Oldest,
            };
        }

        uint version = ProtocolVersion.Oldest;
        var reader = new EntryReader(entry);
        while (reader.TryRead(out CommandReader command))
        {
            if (command.IsPrimaryOnly)
            {
                return ProtocolVersion.OneCluster;
            }

            if (command.Options != OutcomeOptions.None || command.Version >= EntryCodec.RangeVersion)
            {
                return ProtocolVersion.KeyedOutcomes;
            }

            version = command.Version >= EntryCodec.ExpiringVersion ? ProtocolVersion.Expiry : version;
        }

        return version;
    }
}
