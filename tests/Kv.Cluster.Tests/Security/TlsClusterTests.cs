using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Os;

namespace Kv.Cluster.Tests.Security;

/// <summary>Three stores that speak TLS with each other and ask their clients for certificates.</summary>
[Long]
public sealed class TlsClusterTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private TestCluster? _cluster;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestCluster Cluster => _cluster!;

    private KvTlsOptions Tls => new()
    {
        CaFile = _folder["certs/ca.crt"],
        CertificateFile = _folder["certs/app.crt"],
        KeyFile = _folder["certs/app.key"],
    };

    public async ValueTask InitializeAsync()
    {
        await MakeAsync("certs", "ca");
        await MakeAsync("certs", "store", "127.0.0.1");
        await MakeAsync("certs", "client", "app");
        _cluster = TestCluster.Prepare(3, [.. Settings("certs/127.0.0.1"), "--set", "tls.clients=certificate"]);
        _cluster.Cluster.Tls = Tls;
        await _cluster.FoundAsync(regions: 4);
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Stores_ServeWhoShowsACertificate_RefuseOthersByName_AndTakeARenewedOneWithoutARestart()
    {
        await using (KvClient client = await KvClient.ConnectAsync(Options(Tls), Token))
        {
            await client.PutAsync("key", "value", Token);
            Assert.Equal("value", await client.GetTextAsync("key", cancellationToken: Token));
        }

        await RefusedAsync(Tls with { CertificateFile = null, KeyFile = null }, "certificate");
        await RefusedAsync(null, "TLS");
        await MakeAsync("others", "ca");
        await RefusedAsync(Tls with { CaFile = _folder["others/ca.crt"] }, "not a trusted CA");

        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = Trust() });
        string page = "https://" + Cluster.Stores[0].Addresses.Http;
        await Wait.UntilAsync(async () =>
        {
            using HttpResponseMessage ready = await http.GetAsync(page + "/readyz", Token);
            return ready.IsSuccessStatusCode ? null : await ready.Content.ReadAsStringAsync(Token);
        });
        using HttpResponseMessage status = await http.GetAsync(page + "/status", Token);
        Assert.Equal(System.Net.HttpStatusCode.Forbidden, status.StatusCode);
        foreach (string path in new[] { "/dashboard/", "/dashboard/cluster.json", "/a-later-page" })
        {
            using HttpResponseMessage closed = await http.GetAsync(page + path, Token);
            Assert.Equal(System.Net.HttpStatusCode.Forbidden, closed.StatusCode);
        }

        string before = await ShownAsync();
        await MakeAsync("certs", "store", "127.0.0.1", "--overwrite");
        await Wait.UntilAsync(
            async () => await ShownAsync() == before ? "the store shows its old certificate" : null);
        Assert.Equal("ok\n", await http.GetStringAsync(page + "/healthz", Token));
    }

    /// <summary>Each store is asked at its own address, and that by TLS as well.</summary>
    [Fact]
    public async Task RecoveryWithoutAMajority_AsksStoresByTls()
    {
        KvException e = await Assert.ThrowsAsync<KvException>(() => new UnsafeRecovery(Options(Tls)).PlanAsync(
            Cluster.Seeds, new HashSet<ulong> { 1 }, cancellationToken: Token));
        Assert.Contains("it responds", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Store_WithTheCertificateOfAClientOrOfStrangers_IsNotTakenIn()
    {
        await MakeAsync("others", "ca");
        await MakeAsync("others", "store", "127.0.0.1");
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        string[] arguments = KvServerRun.Arguments(
            _folder["stranger"], addresses, "--join", Cluster.Stores[0].Addresses.Peer);
        await using (KvServerRun stranger = KvServerRun.Start([.. arguments, .. Settings("others/127.0.0.1")]))
        {
            await stranger.SaysAsync("not a trusted CA");
        }

        await using KvServerRun client = KvServerRun.Start([.. arguments, .. Settings("certs/app")]);
        await client.RefusedAsync(2, "tls", "not meant for this use");
    }

    /// <summary>The periodic reload logs a failure only once, so the second line proves the signal's effect.</summary>
    [Fact]
    public async Task HangUp_ReadsTheCertificatesAgain_AndKeepsTheOldOnesIfTheyAreUnusable()
    {
        const int SignalHangUp = 1;
        LocalStoreProcess store = Cluster.Stores[0];
        string shown = await ShownAsync();
        await File.WriteAllTextAsync(_folder["certs/127.0.0.1.crt"], "half written", Token);

        for (int signals = 1; signals <= 3; signals++)
        {
            Assert.True(UnixSignal.Send(store.ProcessId, SignalHangUp));
            await Wait.UntilAsync(() => LinesWith("SIGHUP") == signals && LinesWith("were not reloaded") >= signals);
        }

        Assert.Equal(shown, await ShownAsync());

        int LinesWith(string text) =>
            File.ReadLines(store.LogPath).Count(line => line.Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Settings_ThatCannotWork_AreRefusedAtTheStart()
    {
        string[] arguments = KvServerRun.Arguments(_folder["new"], KvServerRun.FreeAddresses());
        string[] good = Settings("certs/127.0.0.1");
        (string[] Settings, string[] Said)[] bad =
        [
            ([.. good, "--tls-cert", _folder["none.crt"]], ["none.crt", "cannot be read"]),
            ([.. good, "--tls-key", _folder["certs/app.key"]], ["app.key", "key of the first certificate"]),
            ([.. good, "--tls-cert", _folder["certs/app.key"]], ["app.key", "holds no certificate"]),
            ([.. good, "--set", "advertise.peer=10.1.2.3:7401"], ["10.1.2.3", "127.0.0.1", "advertise.peer"]),
            ([.. good.Take(2)], ["tls.ca"]),
            (["--set", "tls.clients=certificate"], ["tls.certificate"]),
        ];
        foreach ((string[] settings, string[] said) in bad)
        {
            await using KvServerRun run = KvServerRun.Start([.. arguments, .. settings]);
            await run.RefusedAsync(2, said);
        }
    }

    private KvClientOptions Options(KvTlsOptions? tls) =>
        new() { Seeds = Cluster.Seeds, OperationTimeout = TimeSpan.FromSeconds(15), Tls = tls };

    private async Task RefusedAsync(KvTlsOptions? tls, string why)
    {
        async Task<string> FailAsync(KvClientOptions options) =>
            (await Assert.ThrowsAsync<KvUnavailableException>(() => KvClient.ConnectAsync(options, Token))).Message;

        // A refused client tries until its time is up. The short time shows nothing where a store was slower than that.
        string said = await FailAsync(Options(tls) with { OperationTimeout = TimeSpan.FromSeconds(2) });
        if (!said.Contains(" 0 unanswered", StringComparison.Ordinal))
        {
            said = await FailAsync(Options(tls));
        }

        Assert.True(said.Contains(why, StringComparison.OrdinalIgnoreCase), said);
    }

    /// <summary>The number of the certificate that a store shows now.</summary>
    private async Task<string> ShownAsync()
    {
        string[] address = Cluster.Stores[0].Addresses.Http.Split(':');
        using var socket = new TcpClient();
        await socket.ConnectAsync(address[0], int.Parse(address[1], System.Globalization.CultureInfo.InvariantCulture));
        await using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(Trust(), Token);
        return ((X509Certificate2)tls.RemoteCertificate!).SerialNumber;
    }

    private SslClientAuthenticationOptions Trust() => new()
    {
        TargetHost = "127.0.0.1",
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(_folder["certs/ca.crt"]) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };

    private string[] Settings(string name) =>
    [
        "--tls-cert", _folder[name + ".crt"], "--tls-key", _folder[name + ".key"], "--tls-ca",
        _folder[Path.GetDirectoryName(name) + "/ca.crt"],
    ];

    private async Task MakeAsync(string folder, params string[] what) =>
        (await KvctlProcess.RunAsync(["127.0.0.1:1"], ["cert", .. what, "--dir", _folder[folder]])).Succeeded();
}
