// Owns the running pumps of one client, with their transports: one for each cluster that it has used.
using Kv.Base;
using Kv.Client.Core;
using Kv.Protocol.Commands;

namespace Kv.Client.Hosting;

internal sealed class ClientPumps
{
    private readonly List<(ClientPump Pump, PumpHost Host, IAsyncDisposable Transport)> _running = [];
    private readonly Func<KvClientOptions, IClientTransportSink, KvClient.OwnedTransport> _open;
    private readonly ClientPump _first;

    /// <param name="options">They are checked.</param>
    /// <param name="open">Makes the transport of a pump.</param>
    /// <param name="isOnNetwork">False = there are no seeds to ask, as with a fake.</param>
    public ClientPumps(
        KvClientOptions options, Func<KvClientOptions, IClientTransportSink, KvClient.OwnedTransport> open,
        bool isOnNetwork)
    {
        _open = open;
        Turns = new KeyTurns(options.Clock, options.AttemptTimeout);
        if (isOnNetwork && !options.IgnoresSites)
        {
            Follower = new SiteFollower(SiteSurvey.Of(OptionChecks.OpenSites(options)), Start);
        }

        _first = Follower?.Current ?? Start(options);
    }

    /// <summary>Null = the client stays with the first cluster that responds.</summary>
    public SiteFollower? Follower { get; }

    /// <summary>Where new operations go.</summary>
    public ClientPump Current => Follower?.Current ?? _first;

    public KeyTurns Turns { get; }

    /// <summary>The internal error that has stopped a pump; null = none.</summary>
    public KvException? Fault { get; private set; }

    public async Task CloseAsync()
    {
        Follower?.Dispose();
        await Task.WhenAll(_running.Select(async running =>
        {
            await TransactionRuns.SettleAsync(running.Pump).ConfigureAwait(false);
            running.Pump.Close(KvUnavailableException.Closed());
            await running.Host.DisposeAsync().ConfigureAwait(false);

            // A caller that has found the client open may submit its operation after the last turn.
            running.Pump.Abort(Fault ?? KvUnavailableException.Closed());
            await running.Transport.DisposeAsync().ConfigureAwait(false);
        })).ConfigureAwait(false);
    }

    private ClientPump Start(KvClientOptions options)
    {
        Span<byte> seed = stackalloc byte[ClientSeed.Bytes];
        ClientSeed.Fill(seed);
        var random = new DeterministicRandom(BitConverter.ToUInt64(seed[SessionId.Bytes..]));
        var pump = new ClientPump(options, random, SessionId.Read(seed)) { Turns = Turns };
        pump.Session.Entropy = ClientSeed.NextUInt64;
        KvClient.OwnedTransport transport = _open(options, pump);
        pump.SetTransport(transport.Transport);
        var host = new PumpHost(pump, options.Clock, fault => pump.Abort(
            Fault = new KvException($"the client stopped on an internal error: {fault.Message}", fault)));
        _running.Add((pump, host, transport.Owner));
        return pump;
    }
}
