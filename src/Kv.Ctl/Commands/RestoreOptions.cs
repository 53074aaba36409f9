using System.CommandLine;
using System.CommandLine.Parsing;
using Kv.Client;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Commands;

/// <summary>The command line of <c>kvctl restore</c>.</summary>
internal sealed class RestoreOptions
{
    public Argument<string> Folder { get; } =
        BackupCommands.Folder("The backup directory; with --at, the directory that holds the backups.");

    public Option<DateTimeOffset?> At { get; } = PointOptions.At(
        "Chooses the newest restore point or archived step up to this time, such as 2027-01-05T14:07:03Z, or 'latest'. "
            + "A backup with --per-region is no restore point.");

    public Option<ulong?> Cluster { get; } = PointOptions.Cluster(
        "--cluster", "With --at, chooses among the restore points of this cluster. With --lost, allows its backup.");

    public RangeOptions Keys { get; } = new()
    {
        RejectsEmpty = true,
        Prefix = { Description = "Restores only the keys with this prefix, into a live cluster." },
        Start = { Description = "Restores only the keys from this one (inclusive), into a live cluster." },
        End = { Description = "Restores only the keys before this one, into a live cluster." },
    };

    public Option<byte[]?> To { get; } = CommandArguments.KeyOption(
        "--to", "Replaces --prefix with this prefix in each restored key.");

    public Option<bool> Missing { get; } = new("--missing")
    {
        Description = "Adds only the keys that the live cluster lacks.",
    };

    public Option<bool> Replace { get; } = new("--replace")
    {
        Description = "Adds, changes and deletes keys of the live cluster until they equal the backup. Needs --yes.",
    };

    public Option<bool> Lost { get; } = new("--lost")
    {
        Description = "Restores the ranges that 'unsafe recover --recreate' has re-created, and then opens them.",
    };

    public Option<bool> IncludeLocks { get; } = new("--include-locks")
    {
        Description = "Restores the backup's locks into a live cluster too, as ordinary keys with a TTL.",
    };

    public Option<bool> Yes { get; } = new("--yes", "-y") { Description = "Confirms --replace." };

    public Option<long?> AdvanceSequences { get; } = new("--advance-sequences")
    {
        Description = "Adds this to every sequence of a full restore, so that numbers allocated after the backup do "
            + "not repeat (default: 1000000).",
        HelpName = "n",
        CustomParser = static result => CommandArguments.Parse<long?>(
            result, static text => CommandArguments.Number(text, 0, long.MaxValue)),
    };

    public Option<int> Concurrency { get; } = CommandArguments.Concurrency(
        preset: 4, max: 64, "Most regions at a time; if given, also the most batches of a partial restore");

    public Option<bool> AllowOpen { get; } = new("--allow-open")
    {
        Description = "Restores the data of a cluster in access mode on into one that is not.",
    };

    public Option<bool> DryRun { get; } = CommandArguments.DryRun(
        "Verifies the backup, checks the target or counts the keys that would change, and writes nothing.");

    public void AddTo(Command command)
    {
        command.Add(Folder);
        Keys.AddTo(command);
        Option[] options =
        [
            To, At, Cluster, Missing, Replace, Lost, IncludeLocks, Yes, AdvanceSequences, Concurrency, AllowOpen,
            DryRun,
        ];
        Array.ForEach(options, command.Add);
        command.Validators.Add(result =>
        {
            if (FindFault(result) is { } fault)
            {
                result.AddError(fault);
            }
        });
    }

    /// <summary>Whether an option asks for a restore into a live cluster.</summary>
    public bool IsPartial(CommandResult result) =>
        Keys.IsGiven(result) || result.GetValue(Missing) || result.GetValue(Replace) || result.GetValue(Lost);

    public PartialRestoreOptions Partial(ParseResult parsed)
    {
        byte[] prefix = CommandArguments.KeyOrNull(parsed.CommandResult, Keys.Prefix) ?? [];
        byte[] start = CommandArguments.KeyOrNull(parsed.CommandResult, Keys.Start) ?? [];
        byte[] end = CommandArguments.KeyOrNull(parsed.CommandResult, Keys.End) ?? [];
        RestoreMode mode = parsed.GetValue(Missing) ? RestoreMode.Missing : RestoreMode.IntoEmpty;
        return new PartialRestoreOptions
        {
            Prefix = prefix,
            Bounds = new KvRange(start, end),
            To = CommandArguments.KeyOrNull(parsed.CommandResult, To) ?? prefix,
            Mode = parsed.GetValue(Lost) ? RestoreMode.Lost : parsed.GetValue(Replace) ? RestoreMode.Replace : mode,
            IncludesLocks = parsed.GetValue(IncludeLocks),
            Concurrency = parsed.GetResult(Concurrency) is { Implicit: false }
                ? parsed.GetValue(Concurrency)
                : WriteWindow.CountPreset,
        };
    }

    private static bool IsGiven(CommandResult result, Option option) => result.GetResult(option) is { Implicit: false };

    private string? FindFault(CommandResult result)
    {
        if (result.GetValue(Missing) && result.GetValue(Replace))
        {
            return "--missing keeps the keys that the cluster has, and --replace overwrites them; give one of the two";
        }

        if (result.GetValue(Lost) && (Keys.IsGiven(result) || result.GetValue(Missing) || result.GetValue(Replace)))
        {
            return "--lost restores all keys that are lost, and no others; leave out the other choice of keys";
        }

        if (CommandArguments.KeyOrNull(result, To) is [])
        {
            return "--to is empty, as after a variable that is not set; give it a value, or leave it out";
        }

        if (CommandArguments.KeyOrNull(result, Keys.End) is [_, ..] end
            && end.AsSpan().SequenceEqual(CommandArguments.KeyOrNull(result, Keys.Start)))
        {
            return "--start equals --end, so the range has no keys: the end is exclusive";
        }

        if (IsGiven(result, To) && !IsGiven(result, Keys.Prefix))
        {
            return "--to replaces a prefix; give --prefix too";
        }

        if (IsGiven(result, Cluster) && !IsGiven(result, At) && !result.GetValue(Lost))
        {
            return "--cluster chooses among restore points; give --at too, such as --at latest";
        }

        if (result.GetValue(Yes) && !result.GetValue(Replace))
        {
            return "--yes confirms --replace; no other restore overwrites a key";
        }

        return IsGiven(result, AdvanceSequences) && IsPartial(result)
            ? "--advance-sequences is for a restore into an empty cluster; a live cluster keeps its higher sequences"
            : null;
    }
}
