using System.CommandLine;
using Kv.Client.Queues;
using Kv.Ctl.Output;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class QueueCommands
{
    private const int ListedDefault = 100;
    private const int ListedMax = 10_000;
    private const int ChangesInFlight = 32;

    public static Command Build(CommandRunner runner) =>
        new("queue", "Shows a work queue, cancels its jobs, and retries or removes its dead letters.")
        {
            Status(runner),
            Jobs(runner),
            Cancel(runner),
            Dead(runner),
            Change(
                runner, new Command("retry", "Makes dead letters jobs again, with all their attempts."), "retried",
                static (queue, id, token) => queue.RetryDeadLetterAsync(id, token)),
            Change(
                runner, new Command("remove", "Deletes dead letters permanently."), "removed",
                static (queue, id, token) => queue.RemoveDeadLetterAsync(id, token),
                new Option<bool>("--yes", "-y") { Description = "Confirms --all." }),
        };

    private static Command Status(CommandRunner runner)
    {
        var command = new Command("status", "Counts the jobs of a queue, and names the oldest that is ready.");
        return Attach(runner, command, static async (context, queue, cancellationToken) =>
        {
            KvQueueStatus status = await queue.GetStatusAsync(cancellationToken);
            context.Print(new Report()
                .Fact("ready or running", "ready", Cell.Of((ulong)status.Ready))
                .Fact("delayed", "delayed", Cell.Of((ulong)status.Delayed))
                .Fact("dead letters", "dead", Cell.Of((ulong)status.Dead))
                .Fact("oldest job", "oldest_id", Cell.OfOrNone(status.OldestId ?? ""))
                .Fact("ready for", "oldest_age_ms", Cell.Ms((ulong)status.OldestAge.TotalMilliseconds)));
        });
    }

    private static Command Jobs(CommandRunner runner)
    {
        Option<int> limit = Limit("jobs");
        var running = new Option<bool>("--running") { Description = "Lists only the jobs that a worker has claimed." };
        var command = new Command("jobs", "Lists the jobs that are waiting or running.") { running, limit };
        return Attach(runner, command, async (context, queue, cancellationToken) =>
        {
            Column[] columns =
            [
                new("job", "id"), new("state", "state"), new("due", "due_unix_ms"), new("attempts", "attempts"),
                new("payload", "payload"), new("last error", "error"),
            ];
            var list = new ReportList("jobs", columns) { IsText = true };
            await foreach (QueuedJob job in new QueueJobs(queue).ReadAsync(cancellationToken)
                .Where(one => one.IsRunning || !context.Parsed.GetValue(running)))
            {
                if (list.Rows.Count == context.Parsed.GetValue(limit))
                {
                    context.Warn($"the queue has more than these {list.Rows.Count} jobs; see --limit");
                    break;
                }

                list.Rows.Add(
                [
                    Text(job.Id), Cell.Of(job.IsRunning ? "running" : "waiting"),
                    Cell.Time((ulong)job.Due.ToUnixTimeMilliseconds()), Cell.Of((ulong)job.Attempts),
                    Cell.Data(job.Payload), job.Error is { } error ? Text(error) : Cell.None,
                ]);
            }

            context.Print(new Report().List(list));
        });
    }

    private static Command Cancel(CommandRunner runner)
    {
        var id = new Argument<string>("id") { Description = "The id of a job that is waiting or running." };
        var command = new Command("cancel", "Deletes a job permanently, and cancels its handler if it is running.");
        Attach(runner, command, async (context, queue, cancellationToken) =>
        {
            string job = context.Parsed.GetRequiredValue(id);
            if (!await new QueueJobs(queue).CancelAsync(job, cancellationToken))
            {
                throw new CtlException(
                    ExitCode.NotFound, $"{queue.Name} has no job {job}; for a dead letter, use 'queue remove'");
            }

            context.Print(new Report().Fact("canceled", "canceled", Cell.Of(job)));
        });
        command.Add(id);
        return command;
    }

    private static Command Dead(CommandRunner runner)
    {
        Option<int> limit = Limit("dead letters");
        var command = new Command("dead", "Lists the dead letters with their errors, oldest first.") { limit };
        return Attach(runner, command, async (context, queue, cancellationToken) =>
        {
            Column[] columns =
                [new("job", "id"), new("attempts", "attempts"), new("payload", "payload"), new("error", "error")];
            var list = new ReportList("dead_letters", columns) { IsText = true };
            await foreach (KvDeadLetter letter in queue.ReadDeadLettersAsync(cancellationToken))
            {
                if (list.Rows.Count == context.Parsed.GetValue(limit))
                {
                    context.Warn($"the queue has more than these {list.Rows.Count} dead letters; see --limit");
                    break;
                }

                list.Rows.Add(
                    [Text(letter.Id), Cell.Of((ulong)letter.Attempts), Cell.Data(letter.Payload), Text(letter.Error)]);
            }

            context.Print(new Report().List(list));
        });
    }

    private static Option<int> Limit(string things) => new("--limit")
    {
        Description = $"The most {things} to list, up to {ListedMax}.",
        HelpName = "n",
        DefaultValueFactory = _ => ListedDefault,
        CustomParser = result => CommandArguments.Parse(result, text => CommandArguments.Number(text, 1, ListedMax)),
    };

    /// <summary>Applications write these texts, so only JSON gets their control characters.</summary>
    private static Cell Text(string text) =>
        new(MessageText.OneLine(text), MessageText.OneLine(text), json => json.WriteStringValue(text));

    private static Command Change(
        CommandRunner runner, Command command, string done, Func<KvQueue, string, CancellationToken, Task<bool>> change,
        Option<bool>? yes = null)
    {
        var ids = new Argument<string[]>("id") { Description = "The ids of dead letters." };
        var all = new Option<bool>("--all") { Description = "Takes all dead letters of the queue." };
        Attach(runner, command, async (context, queue, cancellationToken) =>
        {
            string[] named = [.. (context.Parsed.GetValue(ids) ?? []).Distinct()];
            IAsyncEnumerable<string> wanted = named.Length > 0
                ? named.ToAsyncEnumerable()
                : queue.ReadDeadLettersAsync(cancellationToken).Select(static letter => letter.Id);
            ulong count = 0;
            string? missing = null;
            await foreach (string[] some in wanted.Chunk(ChangesInFlight))
            {
                bool[] found = await Task.WhenAll(some.Select(id => change(queue, id, cancellationToken)));
                count += (ulong)found.Count(static wasFound => wasFound);
                missing ??= some.Where((_, index) => !found[index]).FirstOrDefault();
            }

            if (named.Length > 0 && missing is not null)
            {
                throw new CtlException(
                    ExitCode.NotFound,
                    $"{queue.Name} has no dead letter {missing}; {done} {count} of {named.Length}. For other jobs, see "
                        + "'queue jobs' and 'queue cancel'");
            }

            context.Print(new Report().Fact(done, done, Cell.Of(count)));
        });
        command.Add(ids);
        command.Add(all);
        if (yes is not null)
        {
            command.Add(yes);
        }

        command.Validators.Add(result =>
        {
            if (result.GetValue(all) == result.GetValue(ids) is [_, ..])
            {
                result.AddError("give either the ids of dead letters, or --all");
            }
            else if (yes is not null && result.GetValue(all) && !result.GetValue(yes))
            {
                result.AddError("--all deletes every dead letter permanently: check with 'queue dead', then add --yes");
            }
        });
        return command;
    }

    private static Command Attach(
        CommandRunner runner, Command command, Func<CommandContext, KvQueue, CancellationToken, Task> run)
    {
        var name = new Argument<string>("name") { Description = "The queue's name, with its client's prefix if any." };
        command.Add(name);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            await run(context, new KvQueue(data.Client, context.Parsed.GetRequiredValue(name)), cancellationToken);
            return ExitCode.Success;
        });
        return command;
    }
}
