// Owns stores with TLS that count as reachable from other machines: they listen on every address. They advertise
// 127.0.0.1, and are only called there.
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Defaults;

internal sealed class ExposedStores : IAsyncDisposable
{
    public static readonly string[] AllowOpen = ["--set", "access.allowOpen=true"];

    private readonly TemporaryFolder _folder = new();
    private readonly LocalStoreAddresses[] _addresses;
    private readonly KvServerRun?[] _runs;

    private ExposedStores(int count)
    {
        _addresses = [.. FreePorts.Choose(3 * count).Select(static port => $"127.0.0.1:{port}").Chunk(3)
            .Select(static three => new LocalStoreAddresses(three[0], three[1], three[2]))];
        _runs = new KvServerRun?[count];
    }

    public string Peers => string.Join(',', _addresses.Select(static one => one.Peer));

    public string FirstPeer => _addresses[0].Peer;

    public string[] Founders => ["--set", $"cluster.founders={Peers}"];

    public string[] AdminToken => ["--set", $"cluster.adminTokenFile={_folder["admin.token"]}"];

    public string[] JoinFirst => ["--join", FirstPeer];

    public string[] AsAdmin => ["--token-file", _folder["admin.token"]];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public string this[string name] => _folder[name];

    public static async Task<ExposedStores> PrepareAsync(int count)
    {
        var stores = new ExposedStores(count);
        await File.WriteAllTextAsync(stores["admin.token"], RandomNumberGenerator.GetHexString(64), Token);
        await stores.CertifyAsync("ca");
        await stores.CertifyAsync("store", "127.0.0.1");
        return stores;
    }

    public async Task CertifyAsync(params string[] what) =>
        (await Kvctl.RunAsync([_addresses[0].Client], ["cert", .. what, "--dir", _folder["certs"]])).Succeeded();

    public string DataOf(int store) => _folder[$"store{store}"];

    /// <summary>Kills the store's last process, if it has one, and starts another.</summary>
    public async Task<KvServerRun> StartAsync(int store, params string[] settings)
    {
        await KillAsync(store);
        LocalStoreAddresses at = _addresses[store];
        var everywhere = new LocalStoreAddresses(Everywhere(at.Client), Everywhere(at.Peer), Everywhere(at.Http));
        return _runs[store] = KvServerRun.Start(KvServerRun.Arguments(DataOf(store), everywhere,
        [
            "--set", $"advertise.client={at.Client}", "--set", $"advertise.peer={at.Peer}",
            "--set", $"advertise.http={at.Http}", "--set", "http.api=true", "--log-level", "info",
            "--tls-ca", _folder["certs/ca.crt"], "--tls-cert", _folder["certs/127.0.0.1.crt"],
            "--tls-key", _folder["certs/127.0.0.1.key"], .. settings,
        ]));

        static string Everywhere(string address) => address.Replace("127.0.0.1", "0.0.0.0", StringComparison.Ordinal);
    }

    public async Task<KvServerRun[]> StartAllAsync(params string[] settings) =>
        await Task.WhenAll(_addresses.Select((_, store) => StartAsync(store, settings)));

    public async Task KillAsync(int store)
    {
        if (Interlocked.Exchange(ref _runs[store], null) is { } run)
        {
            await run.DisposeAsync();
        }
    }

    public Task WaitReadyAsync(params int[] stores) => Task.WhenAll(stores.Select(store => Wait.UntilAsync(async () =>
    {
        Assert.True(_runs[store]!.IsRunning, _runs[store]!.Said);
        return await GetAsync(store, "readyz") is var status and not HttpStatusCode.OK ? $"{status}" : null;
    })));

    /// <summary>A request without credentials.</summary>
    public async Task<HttpStatusCode> GetAsync(int store, string path)
    {
        using X509Certificate2 ca = X509CertificateLoader.LoadCertificateFromFile(_folder["certs/ca.crt"]);
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { ca },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using var http = new HttpClient(handler);
        using HttpResponseMessage response = await http.GetAsync($"https://{_addresses[store].Http}/{path}", Token);
        return response.StatusCode;
    }

    /// <summary>Runs kvctl with one store as its seed.</summary>
    public Task<KvctlResult> RunAsync(int store, params string[] words) =>
        Kvctl.RunAsync([_addresses[store].Client], [.. words, "--ca", _folder["certs/ca.crt"], "--timeout", "2m"]);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_runs.Select((_, store) => KillAsync(store)));
        _folder.Dispose();
    }
}
