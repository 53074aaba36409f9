using System.CommandLine;

namespace Kv.Ctl.Completion;

/// <summary>What the value of an option or argument names, and so where suggestions for it come from.</summary>
internal enum ValueKind
{
    /// <summary>Nothing that could be listed.</summary>
    Free,

    /// <summary>A file or folder, which the shell completes by itself.</summary>
    Path,

    /// <summary>One of the words that the command line itself names in its help, parted by <c>|</c>.</summary>
    Words,

    Store,
    Region,
    Operator,
    Scheduler,
    Setting,
}

internal static class ValueKinds
{
    /// <summary>The kind, by the name that options and arguments of one meaning share.</summary>
    public static ValueKind Of(Symbol symbol) => symbol switch
    {
        Option { HelpName: { } words } when words.Contains('|', StringComparison.Ordinal) => ValueKind.Words,
        Option { HelpName: "path" or "file" or "dir" or "checkpoint" } => ValueKind.Path,
        Option option when IsId(option.ValueType) => option.Name switch
        {
            "--region" or "--into" => ValueKind.Region,
            "--store" or "--from" or "--to" or "--add" or "--remove" or "--failed-stores" => ValueKind.Store,
            _ => ValueKind.Free,
        },
        Argument argument => argument.Name switch
        {
            "file" or "path" => ValueKind.Path,
            "shell" => ValueKind.Words,
            "region" => ValueKind.Region,
            "store" => ValueKind.Store,
            "operator" => ValueKind.Operator,
            "scheduler" => ValueKind.Scheduler,
            "name" => ValueKind.Setting,
            _ => ValueKind.Free,
        },
        _ => ValueKind.Free,
    };

    /// <summary>Whether values of the type are ids of something.</summary>
    public static bool IsId(Type type) => type == typeof(ulong) || type == typeof(ulong[]);
}
