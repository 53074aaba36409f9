using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>A directory of restore points and steps, in which a command chooses moments by their times.</summary>
internal sealed class MomentDirectory : IDisposable
{
    private readonly CommandContext _context;
    private readonly string _folder;

    public MomentDirectory(CommandContext context, string folder)
    {
        (_context, _folder) = (context, folder);
        var directory = ArchiveDirectory.ForReading(folder);
        IReadOnlyList<CatalogEntry> backups = directory.ReadBackups();
        Points = BackupCatalog.PointsOf(backups, folder, context.Warn);
        Moments = new RestorableMoments(directory, backups, TimeProvider.System.GetUtcNow());
        WarnOfFaults(context, Moments.Archive);
    }

    public IReadOnlyList<PointCandidate> Points { get; }

    public RestorableMoments Moments { get; }

    public static void WarnOfFaults(CommandContext context, StepArchive archive)
    {
        if (archive.Faults is [var first, ..] faults)
        {
            context.Warn(
                $"the archive has {QuantityText.Of(faults.Count, "fault", "faults")}, which 'kvctl backup verify' "
                    + $"lists: {first.Message}");
        }
    }

    /// <summary>Chooses the newest moment up to a time, and names it for the user.</summary>
    /// <param name="at">The latest moment that is wanted.</param>
    /// <param name="named">The cluster that the user has named; null = none.</param>
    /// <param name="target">The live cluster that gets the keys; null = none.</param>
    public async Task<FinishedBackup> ChooseAsync(DateTimeOffset at, ulong? named, ulong? target = null)
    {
        ulong? own = Points.Any(point => point.ClusterId == target) ? target : null;
        PointCandidate chosen = await PointOptions.ChoiceIn(_context, _folder)
            .ChooseAsync(Points, at, named ?? SitePoints.FindPrimaryAt(Points, own, at));
        FinishedBackup backup = Moments.Choose(chosen, at);

        // The points of 0.6.0 do not say which site served.
        if (named is null && Points.Where(point => point.ClusterId != chosen.ClusterId && point.Term >= chosen.Term)
            .LastOrDefault(point => point.Time > backup.Manifest.Date && point.Time <= at) is { } nearer)
        {
            throw CtlException.Failure(
                $"{nearer.Name} of another cluster is nearer than {chosen.Name}; name the cluster that was the primary "
                    + $"then, with --cluster {new Base.ClusterId(nearer.ClusterId)} or --cluster "
                    + new Base.ClusterId(chosen.ClusterId));
        }

        await _context.Environment.Error.WriteLineAsync(MessageText.OneLine(Moments.Describe(backup, at)));
        return backup;
    }

    public void Dispose() => Moments.Dispose();
}
