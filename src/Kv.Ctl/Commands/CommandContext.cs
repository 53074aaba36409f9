using System.CommandLine;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>What a running command has at hand.</summary>
internal sealed record CommandContext(
    CtlEnvironment Environment, ParseResult Parsed, ConnectionSettings Connection, OutputFormat Format)
{
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(3);

    public ValueTask<IKvData> OpenDataAsync(CancellationToken cancellationToken) =>
        Environment.OpenData(Connection, cancellationToken);

    /// <summary>
    /// For what has to outlast elections and restarts: unless the user named a timeout, it is
    /// <paramref name="patience"/>.
    /// </summary>
    public ValueTask<IKvData> OpenDataAsync(TimeSpan patience, CancellationToken cancellationToken) =>
        Environment.OpenData(WithPatience(patience), cancellationToken);

    public KvAdmin OpenAdministration() => Environment.OpenAdministration(Connection);

    /// <summary>For what takes long: unless the user named a timeout, it is <paramref name="patience"/>.</summary>
    public KvAdmin OpenAdministration(TimeSpan patience) => Environment.OpenAdministration(WithPatience(patience));

    /// <inheritdoc cref="OpenAdministration(TimeSpan)"/>
    public SharedTimeout ShareTimeout(TimeSpan patience) => new(Environment.OpenAdministration, WithPatience(patience));

    /// <summary>For calls that one store serves itself.</summary>
    public KvAdmin OpenStore(string address) =>
        Environment.OpenAdministration(WithPatience(StorePatience) with { Seeds = [address], IgnoresSites = true });

    /// <summary>For a command whose connections must all reach the same site, and stay there.</summary>
    public async Task<CommandContext> AtOneSiteAsync(CancellationToken cancellationToken) =>
        this with { Connection = await Environment.ChooseSite(Connection, cancellationToken) };

    /// <summary>For a command of a standby, which means the cluster of the seeds in any role.</summary>
    public CommandContext AtAnySite() => this with { Connection = Connection with { AnySite = true } };

    public async Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken)
    {
        CommandContext site = await AtOneSiteAsync(cancellationToken);
        return await ClusterSurvey.TakeAsync("kvctl", site.Connection.Seeds, async address =>
        {
            await using KvAdmin store = site.OpenStore(address);
            return await store.UnsafeSurveyAsync(cancellationToken);
        });
    }

    /// <summary>For a verdict: it takes a second longer while regions change, or have a fault.</summary>
    public Task<ClusterSurvey> SurveyConfirmedAsync(CancellationToken cancellationToken) =>
        ClusterSurvey.TakeConfirmedAsync(
            () => SurveyAsync(cancellationToken), pause => Task.Delay(pause, cancellationToken), Task.Run);

    public void Warn(string text) => Environment.Error.WriteLine($"kvctl: warning: {MessageText.OneLine(text)}");

    public void Print(Report report) =>
        ReportPrinter.Print(report, Format, Environment.Output, Environment.IsOutputTerminal);

    private ConnectionSettings WithPatience(TimeSpan patience) => Connection.IsTimeoutGiven
        ? Connection
        : Connection with { Timeout = patience, SearchTimeout = Connection.Timeout };
}
