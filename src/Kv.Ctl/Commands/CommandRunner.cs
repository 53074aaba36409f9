using System.CommandLine;
using System.CommandLine.Parsing;
using Kv.Client;
using Kv.Ctl.Data;
using Kv.Recovery;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>Runs the action of a command and turns every failure into one line on stderr and an exit code.</summary>
internal sealed class CommandRunner(CtlEnvironment environment, GlobalOptions globals)
{
    /// <summary>For the advice after a failure, which must not delay the exit for long.</summary>
    private static readonly TimeSpan SurveyPatience = TimeSpan.FromSeconds(1);

    /// <summary>Whether commands print their trace instead of their result.</summary>
    public bool Traces { get; init; }

    public void Attach(Command command, Func<CommandContext, CancellationToken, Task<int>> action) =>
        command.SetAction((parsed, cancellationToken) => RunAsync(
            parsed,
            Traces ? (context, token) => TraceCommand.RunAsync(context, action, token) : action,
            cancellationToken));

    /// <summary>
    /// How a command line that is not finished yet would reach the cluster; what it says wrongly counts as not said.
    /// </summary>
    public ConnectionSettings Connection(RootCommand root, IReadOnlyList<string> words)
    {
        ParseResult parsed = root.Parse(words, CtlCommandLine.Parser);
        return parsed.Errors.Any(static error => error.SymbolResult is OptionResult { Option.Name: "--seeds" })
            ? globals.Connection(root.Parse([], CtlCommandLine.Parser))
            : globals.Connection(parsed);
    }

    private async Task<int> RunAsync(
        ParseResult parsed,
        Func<CommandContext, CancellationToken, Task<int>> action,
        CancellationToken cancellationToken)
    {
        try
        {
            CtlEnvironment own = environment.Input.CanSeek
                ? environment
                : environment with { Input = new InterruptibleInput(environment.Input, cancellationToken) };
            var context = new CommandContext(own, parsed, globals.Connection(parsed), globals.Format(parsed));
            RangeOptions.WarnOfPastedOpenBound(context);
            return await action(context, cancellationToken);
        }
        catch (Exception cause)
        {
            CtlException failure = await ExplainAsync(cause, parsed);
            await environment.Output.FlushAsync(CancellationToken.None);
            await environment.Error.WriteLineAsync(
                "kvctl: " + MessageText.OneLine(FileFailures.Correct(failure.Message)));
            return failure.ExitCode;
        }
    }

    private async Task<CtlException> ExplainAsync(Exception cause, ParseResult parsed)
    {
        try
        {
            return cause is KvUnavailableException { IsPlacementMissing: true } or KvTimeoutException
                ? CtlFailures.Explain(cause, await new CommandContext(
                    environment,
                    parsed,
                    globals.Connection(parsed) with { Timeout = SurveyPatience, IsTimeoutGiven = true },
                    globals.Format(parsed)).SurveyAsync(CancellationToken.None))
                : CtlFailures.Explain(cause);
        }
        catch (KvAccessDeniedException)
        {
            return CtlFailures.Explain(cause);
        }
    }
}
