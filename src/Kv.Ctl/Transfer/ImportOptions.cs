namespace Kv.Ctl.Transfer;

internal sealed record ImportOptions
{
    /// <summary>The name of the input in messages.</summary>
    public required string InputName { get; init; }

    /// <summary>Puts under way at a time.</summary>
    public required int Concurrency { get; init; }

    /// <summary>Where to keep how far the import came, and to go on from; null = nowhere.</summary>
    public string? CheckpointPath { get; init; }

    /// <summary>What strings mean that could mean two things.</summary>
    public Notation Notation { get; init; }

    /// <summary>The columns or properties that the user has named; null = key and value, and no unknown one.</summary>
    public RowFields? Fields { get; init; }

    public CsvQuotes Quotes { get; init; }

    /// <summary>Whether keys may become permanent whose rows have another program's TTL or lease.</summary>
    public bool DropsTtl { get; init; }

    /// <summary>The memory for rows that are sorted together. One such run is read while another is written.</summary>
    public int RunBytesMax { get; init; } =
        (int)Math.Min(256 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32);

    /// <summary>Only check the lines: nothing is put, and no checkpoint is kept.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Of how many bad lines number and reason are printed.</summary>
    public int BadLinesShown { get; init; } = 20;

    /// <summary>How often a checkpoint is kept.</summary>
    public TimeSpan CheckpointInterval { get; init; } = TimeSpan.FromSeconds(1);
}
