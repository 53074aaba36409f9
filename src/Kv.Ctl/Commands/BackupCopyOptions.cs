using System.CommandLine;
using Kv.Recovery.Backup;

namespace Kv.Ctl.Commands;

/// <summary>The options of every command that takes a backup.</summary>
internal sealed class BackupCopyOptions
{
    public const int ConcurrencyPreset = 4;

    private const int MiB = 1024 * 1024;

    /// <summary>In MiB: what users of the cluster hardly feel.</summary>
    private const int RatePreset = 20;

    private readonly Option<int> _concurrency =
        CommandArguments.Concurrency(ConcurrencyPreset, max: 64, "Regions copied at a time");

    private readonly Option<int> _rate = new("--rate")
    {
        Description =
            $"The read rate limit, in MiB of keys and values per second; 0 = no limit (default: {RatePreset}).",
        HelpName = "n",
        DefaultValueFactory = static _ => RatePreset,
        CustomParser = static result =>
            CommandArguments.Parse(result, static text => CommandArguments.Number(text, 0, MiB)),
    };

    public Option<bool> PerRegion { get; } = new("--per-region")
    {
        Description = "Copies each region at its own point in time: writers never pause, and an interrupted backup "
            + "resumes (default: one point in time for all regions).",
    };

    public Option<string?> Base { get; } = new("--base")
    {
        Description = "Takes a differential backup, which holds only the rows that differ from this full backup.",
        HelpName = "dir",
    };

    public void AddTo(Command command)
    {
        Option[] options = [Base, _concurrency, PerRegion, _rate];
        Array.ForEach(options, command.Add);
        command.Validators.Add(result =>
        {
            if (result.GetValue(PerRegion) && result.GetValue(Base) is not null)
            {
                result.AddError("a differential backup shows one point in time; leave out --per-region");
            }
        });
    }

    /// <summary>For a command that takes only restore points.</summary>
    public void AddRateTo(Command command) => command.Add(_rate);

    public BackupOptions ReadRate(ParseResult parsed, string folder) => new()
    {
        Folder = folder,
        Concurrency = ConcurrencyPreset,
        BytesPerSecond = (long)parsed.GetValue(_rate) * MiB,
    };

    public BackupOptions Read(ParseResult parsed, string folder)
    {
        BackupOptions options = ReadRate(parsed, folder) with
        {
            Concurrency = parsed.GetValue(_concurrency),
            IsPerRegion = parsed.GetValue(PerRegion),
        };
        return parsed.GetValue(Base) is { } full ? options.WithBase(full, earlier: null) : options;
    }
}
