using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

internal sealed record BackupOptions
{
    public required string Folder { get; init; }

    /// <summary>Regions copied at a time.</summary>
    public required int Concurrency { get; init; }

    /// <summary>Each region is copied as it is at a moment of its own; writers do not pause for that.</summary>
    public bool IsPerRegion { get; init; }

    /// <summary>The full backup whose rows are left out where they are unchanged; null = none is.</summary>
    public FinishedBackup? Base { get; init; }

    /// <summary>The regions that need not be read, since the base has their rows; null = all are read.</summary>
    public UnchangedRegions? Unchanged { get; init; }

    /// <summary>Checks the files before the manifest makes them a backup; null = nothing does.</summary>
    public Func<FinishedBackup, Task>? Verify { get; init; }

    /// <summary>Most key and value bytes to read in a second; 0 = no limit.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>The options for a differential of a full backup.</summary>
    /// <param name="folder">The full backup.</param>
    /// <param name="earlier">An earlier differential of it; null = none.</param>
    public BackupOptions WithBase(string folder, BackupManifest? earlier)
    {
        var full = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        if (full.Manifest is not { Base: null, Range: null })
        {
            throw RecoveryException.Failure($"{folder} is a {full.Manifest.Kind} backup; --base needs a full backup");
        }

        full.RequireFiles();
        return this with { Base = full, Unchanged = new UnchangedRegions(full.Manifest, earlier) };
    }
}
