using System.Buffers.Binary;
using Kv.Engine.Files;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>The state of the cluster at one archived step.</summary>
internal sealed record ArchiveMoment(StepChain Chain, ArchivedStep Step)
{
    /// <summary>Null = no restore point leads to it.</summary>
    public StepBase? Base => Chain.BaseOf(Step.Number);

    /// <summary>Stands for the id of a backup, so that a resumed restore knows its moment.</summary>
    public Guid Id
    {
        get
        {
            Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64BigEndian(bytes, Chain.Timeline.Value);
            BinaryPrimitives.WriteInt64BigEndian(bytes[sizeof(ulong)..], Step.Number);
            return new Guid(bytes, bigEndian: true);
        }
    }

    public FeedCursor Cursor => new(Chain.Timeline, Step.Number, Step.RegionTime.UtcTicks);

    /// <summary>The moment as a backup, with the regions, users and settings of its base.</summary>
    public FinishedBackup Open(IFileSystem files)
    {
        StepBase from = Base ?? throw Kv.Base.Invariant.Unreachable("the step has no base");
        var point = FinishedBackup.Open(files, from.Folder);
        ulong revision = Chain.RevisionsOf(Step.Number).Within(KeyInterval.All).Max(static span => span.Revision);

        // Access control may have been turned on since the base.
        StepBase? after = Chain.Bases.FirstOrDefault(one => one.First > Step.Number);
        BackupManifest manifest = point.Manifest with
        {
            Id = Id,
            ReplayedPoint = point.Manifest.Id,
            Time = Step.Time,
            Base = null,
            IsClosed = point.Manifest.IsClosed || after?.Manifest.IsClosed == true,
            Regions =
                [.. point.Manifest.Regions.Select(one => one with { Revision = revision, Time = Step.RegionTime })],
        };
        return point.WithSteps(manifest, new Replay(Chain, from.First, Step).ApplyAsync);
    }
}
