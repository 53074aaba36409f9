using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class TopCommand
{
    private static readonly Column[] Columns =
    [
        new("user", "user"), new("address", "address"), new("requests/s", "requests_per_second", IsNumber: true),
        new("in/s", "request_bytes_per_second", IsNumber: true),
        new("out/s", "response_bytes_per_second", IsNumber: true),
        new("rejected/s", "rejections_per_second", IsNumber: true),
    ];

    public static Command Build(CommandRunner runner)
    {
        var only = new Option<ulong?>("--store") { Description = "The store's id (default: all).", HelpName = "id" };
        Option<int> limit = CommandArguments.RowLimit("callers", max: 10_000);
        var command = new Command("top", "Lists the busiest users, or client addresses, of the last seconds.")
        {
            only, limit,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            StoreInfo[] stores =
                await HealthCommands.FindStoresAsync(context, context.Parsed.GetValue(only), cancellationToken);
            (CallerRates? Rates, string? Failure)[] answers =
                await Task.WhenAll(stores.Select(store => AskAsync(context, store, cancellationToken)));
            IEnumerable<CallerRate> rates = answers.SelectMany(static answer => answer.Rates?.Busiest ?? []);
            var list = new ReportList("callers", Columns);
            list.Rows.AddRange(CallerRanking.Of(rates).Take(context.Parsed.GetValue(limit)).Select(RowOf));
            context.Print(new Report().List(list));
            string[] failures = [.. answers.Select(static answer => answer.Failure).OfType<string>()];
            return failures.Length == 0 ? ExitCode.Success : throw CtlException.Failure(string.Join("; ", failures));
        });
        return command;
    }

    private static async Task<(CallerRates? Rates, string? Failure)> AskAsync(
        CommandContext context, StoreInfo store, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenStore(store.ClientAddress);
        try
        {
            return ((await admin.DiagnoseAsync(new() { Brief = true }, cancellationToken)).Callers, null);
        }
        catch (KvException cause)
        {
            return (null, $"the callers of store {store.Id} are missing: {cause.Message}");
        }
    }

    private static Cell[] RowOf(CallerRate rate) =>
    [
        Cell.OfOrNone(rate.User), Cell.OfOrNone(rate.Address), Cell.Of(Whole(rate.RequestsPerSecond)),
        Cell.Bytes(Whole(rate.RequestBytesPerSecond)), Cell.Bytes(Whole(rate.ResponseBytesPerSecond)),
        Cell.Of(Whole(rate.RejectionsPerSecond)),
    ];

    /// <summary>Rounded up, so that 0 means none.</summary>
    private static ulong Whole(double rate) => (ulong)Math.Ceiling(rate);
}
