using System.CommandLine;
using System.CommandLine.Parsing;
using Kv.Client;
using Kv.Ctl.Locking;
using Kv.Ctl.Text;
using Kv.Os;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

/// <summary>Runs another program while a lock is held.</summary>
internal static class LockCommand
{
    private const string Name = "lock";
    private const string ProgramName = "command";

    /// <summary>Whether this is the command that was given. It passes signals on instead of ending by them.</summary>
    public static bool IsGiven(ParseResult parsed) => parsed.CommandResult.Command.Name == Name;

    /// <summary>The program to run and its arguments; empty for other commands.</summary>
    public static IReadOnlyList<Token> ProgramWords(ParseResult parsed) =>
        (IsGiven(parsed) ? parsed.GetResult(ProgramName)?.Tokens : null) ?? [];

    public static Command Build(CommandRunner runner)
    {
        var name = new Argument<string>("name") { Description = "The lock's name: an ordinary key, as text." };
        var program = new Argument<string[]>(ProgramName)
        {
            Description = "The command and its arguments, after --.",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<TimeSpan?> ttl = Time(
            "--ttl", "The time after which the lock expires if kvctl crashes (default: 10s).", DurationText.Parse);
        Option<TimeSpan?> wait = Time(
            "--wait",
            "How long to wait for the holder, then exit with code 5; 0 tries once (default: no limit).",
            static text => DurationText.IsZero(text) ? TimeSpan.Zero : DurationText.Parse(text));
        var command = new Command(
            Name, "Runs a command under a lock, and exits with its exit code. A lost lock ends the command.")
        {
            name, program, ttl, wait,
        };
        runner.Attach(command, async (context, _) =>
        {
            PlatformNeeds.RequireGuard("kvctl lock");
            var options = new KvLockOptions
            {
                TimeToLive = context.Parsed.GetValue(ttl) ?? KvLockOptions.Default.TimeToLive,
                Fair = true,
            };
            using var guarded = new GuardedCommand();
            int exitCode;
            await using (IKvData data = await context.OpenDataAsync(guarded.Stopping))
            {
                await using KvLock held = await TakeAsync(
                    data.Client, context.Parsed.GetRequiredValue(name), options, context.Parsed.GetValue(wait),
                    guarded.Stopping);
                exitCode = await Task.Factory.StartNew(
                    () => guarded.Run(context.Parsed.GetRequiredValue(program), held, options.TimeToLive),
                    CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            }

            if (guarded.WasInterrupted)
            {
                // A shell leaves a loop only if its child has died of the signal.
                Posix.DieBy(UnixSignal.Interrupt);
            }

            return exitCode;
        });
        return command;
    }

    private static Option<TimeSpan?> Time(string name, string description, Func<string, TimeSpan> parse) => new(name)
    {
        Description = description,
        HelpName = "time",
        CustomParser = result => CommandArguments.Parse(result, text => (TimeSpan?)parse(text)),
    };

    /// <summary>The limit applies to the wait for a holder, never to an attempt to take the lock.</summary>
    private static async Task<KvLock> TakeAsync(
        IKvClient client, string name, KvLockOptions options, TimeSpan? wait, CancellationToken cancellationToken)
    {
        if (await client.TryLockAsync(name, options, cancellationToken) is { } free)
        {
            return free;
        }

        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        ending.CancelAfter(wait ?? Timeout.InfiniteTimeSpan);
        try
        {
            if (wait != TimeSpan.Zero)
            {
                return await client.LockAsync(name, options, ending.Token);
            }
        }
        catch (Exception cause)
            when (cause is OperationCanceledException or KvException && ending.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }

        string owner = await client.LockOwnerAsync(name, cancellationToken) ?? "a client that has just released it";
        throw new CtlException(ExitCode.ConditionFailed, $"lock {name} is held by {owner}; nothing was run");
    }
}
