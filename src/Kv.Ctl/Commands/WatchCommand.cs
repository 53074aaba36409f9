using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class WatchCommand
{
    public static Command Build(CommandRunner runner)
    {
        var range = new RangeOptions();
        Argument<byte[]> key = CommandArguments.Key();
        key.Arity = ArgumentArity.ZeroOrOne;
        var fromNow = new Option<bool>("--from-now") { Description = "Leaves out the rows that exist already." };
        var keysOnly = new Option<bool>("--keys-only") { Description = "Leaves out the values." };
        var once = new Option<bool>("--once") { Description = "Exits when it has caught up." };
        var cursorFile = new Option<string?>("--cursor-file")
        {
            Description = "Resumes from this file if it exists, and saves the position there after each batch.",
            HelpName = "path",
        };
        var command = new Command("watch", "Prints the rows of a key range, and then each change, until Ctrl-C.")
        {
            key, fromNow, keysOnly, once, cursorFile,
        };
        range.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetResult(key) is { Tokens.Count: > 0 } && range.IsGiven(result))
            {
                result.AddError("a key is a range of its own; leave out --prefix, --start and --end");
            }
        });
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ParseResult parsed = context.Parsed;
            ScanRange bounds = range.Range(parsed);
            KvRange keys = parsed.GetResult(key) is { Tokens.Count: > 0 }
                ? KvRange.Key(parsed.GetRequiredValue(key))
                : new KvRange(bounds.Start, bounds.End);
            CursorFile? file = parsed.GetValue(cursorFile) is { } path ? new CursorFile(path) : null;
            var monitor = new WatchMonitor(context.Environment);
            var options = new KvWatchOptions
            {
                From = file?.Read(),
                FromNow = parsed.GetValue(fromNow),
                KeysOnly = parsed.GetValue(keysOnly),
                OnStall = monitor.OnStall,
            };
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            IAsyncEnumerable<KvChanges> batches = data.Client.WatchAsync(keys, options, cancellationToken);
            await monitor.RunAsync(async until =>
            {
                await foreach (KvChanges batch in batches.WithCancellation(until))
                {
                    // The output first: after a crash a batch is repeated, and never lost.
                    await PrintAsync(context, batch, options.KeysOnly);
                    file?.Write(batch.Cursor);
                    if (batch.IsCurrent && parsed.GetValue(once))
                    {
                        break;
                    }
                }
            });
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task PrintAsync(CommandContext context, KvChanges batch, bool keysOnly)
    {
        foreach (KvChange change in batch)
        {
            await context.Environment.Output.WriteLineAsync(ChangeLine.Of(change, context.Format, keysOnly));
        }

        await context.Environment.Output.FlushAsync(CancellationToken.None);
    }
}
