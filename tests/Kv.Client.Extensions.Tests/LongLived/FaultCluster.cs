// Owns three stores on RocksDB in this process, with access control and the HTTP API, and the faults of a test.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Client.Extensions.Tests.LongLived;

public enum Fault
{
    TokenRotation,
    MissingTokenFile,
    WithdrawnRight,
    FrozenStore,
    IsolatedStore,
    RestartedStore,
    FullDisk,
    LostQuorum,
    ReplacedCluster,
}

internal sealed class FaultCluster : IAsyncDisposable
{
    private const string RootToken = "root-token";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kvfaults-");
    private readonly ServerOptions[] _options;
    private readonly EmbeddedStore[] _stores = new EmbeddedStore[3];

    public FaultCluster()
    {
        _options = [.. FreePorts(9).Chunk(3).Select(OptionsOf)];
        File.WriteAllText(TokenFile, Token);
    }

    public string[] Seeds => [.. _options.Select(store => store.ClientAddress)];

    public string[] Apis => [.. _options.Select(store => $"http://{store.HttpAddress}/v1")];

    /// <summary>Of the user app.</summary>
    public string Token { get; private set; } = "first-token";

    public string TokenFile => Path.Combine(_folder.FullName, "app.token");

    public bool WasReplaced { get; private set; }

    public KvClient Root { get; private set; } = null!;

    public IReadOnlyList<EmbeddedStore> Stores => _stores;

    private KvClientOptions RootOptions =>
        new() { Seeds = Seeds, Token = RootToken, OperationTimeout = TimeSpan.FromMinutes(2) };

    /// <summary>The keys below busy/ and those below idle/ are in different regions, which store 0 leads.</summary>
    public async Task StartAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, _stores.Length).Select(store => Start(store).Listening));
        await using var admin = new KvAdmin(RootOptions);
        await admin.InitAsync(new InitRequest
        {
            Founders = { _options.Select(store => store.PeerAddress) },
            InitialSplitKeys = { ByteString.CopyFromUtf8("c") },
        });
        await Task.WhenAll(_stores.Select(store => store.Serving));

        // The first policy has the users, and the second turns access control on.
        await SetRightsAsync("", Token);
        await SetRightsAsync("", Token);
        Root = new KvClient(RootOptions);
        await admin.PauseSchedulerAsync(new PauseSchedulerRequest { Name = "balance-leaders" });
        ulong first = (await Root.StoresAsync()).Single(store => store.ClientAddress == Seeds[0]).Id;
        foreach (KvRegionInfo region in await Root.RegionsAsync())
        {
            await Wait.UntilAsync(async () =>
            {
                await admin.TransferLeaderAsync(new TransferLeaderRequest { RegionId = region.Id, StoreId = first });
                return null;
            });
        }
    }

    /// <summary>Returns when the fault has ended.</summary>
    public async Task RunAsync(Fault fault, Func<Task> meanwhile)
    {
        switch (fault)
        {
            case Fault.TokenRotation:
                await SetRightsAsync("", Token, "second-token");
                Token = "second-token";
                await File.WriteAllTextAsync(TokenFile, Token);
                await SetRightsAsync("", Token);
                break;
            case Fault.MissingTokenFile:
                File.Delete(TokenFile);
                await meanwhile();
                await File.WriteAllTextAsync(TokenFile, Token);
                break;
            case Fault.WithdrawnRight:
                await SetRightsAsync("z", Token);
                await meanwhile();
                await SetRightsAsync("", Token);
                break;
            case Fault.FrozenStore:
                await DuringAsync(..1, store => store.Pause(), store => store.Resume());
                break;
            case Fault.IsolatedStore:
                await DuringAsync(..1, store => store.CutOff(), store => store.Reconnect());
                break;
            case Fault.RestartedStore:
                await _stores[0].DisposeAsync();
                await Start(0).Serving;
                break;
            case Fault.FullDisk:
                await DuringAsync(.., store => store.SetDiskFull(true), store => store.SetDiskFull(false));
                break;
            case Fault.LostQuorum:
                await DuringAsync(1.., store => store.CutOff(), store => store.Reconnect());
                break;
            default:
                WasReplaced = true;
                await StopAsync();
                Array.ForEach(_folder.GetDirectories(), data => data.Delete(recursive: true));
                await StartAsync();
                break;
        }

        async Task DuringAsync(Range stores, Action<EmbeddedStore> begin, Action<EmbeddedStore> end)
        {
            Array.ForEach(_stores[stores], begin);
            await meanwhile();
            Array.ForEach(_stores[stores], end);
        }
    }

    /// <summary>Lets the user app write the keys from this one on, with these tokens.</summary>
    public async Task SetRightsAsync(string firstKey, params string[] tokens)
    {
        await using var admin = new KvAdmin(RootOptions);
        var grant = new AccessGrant { Right = AccessRight.Write, StartKey = ByteString.CopyFromUtf8(firstKey) };
        var policy = new AccessPolicy
        {
            Version = (await admin.GetPolicyAsync(new())).Policy.Version,
            Roles = { new AccessRole { Name = "app", Grants = { grant } } },
            Users =
            {
                new AccessUser { Name = "root", Roles = { "admin" }, Tokens = { TokenOf(RootToken) } },
                new AccessUser { Name = "app", Roles = { "app" }, Tokens = { tokens.Select(TokenOf) } },
            },
        };
        policy.Mode = policy.Version == 0 ? AccessMode.Off : AccessMode.On;
        Assert.NotNull((await admin.SetPolicyAsync(new() { Policy = policy, ChangeId = policy.Version + 1 })).Change);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Delete(recursive: true);
    }

    private static AccessToken TokenOf(string text) =>
        new() { Id = text, Sha256 = ByteString.CopyFrom(SHA256.HashData(Encoding.ASCII.GetBytes(text))) };

    /// <summary>On a loopback address of its own, where nothing else takes them while a store is down.</summary>
    private static IPEndPoint[] FreePorts(int count)
    {
        var host = new IPAddress([127, 77, .. RandomNumberGenerator.GetBytes(2)]);
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(_ => new TcpListener(host, 0))];
        Array.ForEach(listeners, listener => listener.Start());
        IPEndPoint[] ports = [.. listeners.Select(listener => (IPEndPoint)listener.LocalEndpoint)];
        Array.ForEach(listeners, listener => listener.Stop());
        return ports;
    }

    private ServerOptions OptionsOf(IPEndPoint[] ports, int store) => new()
    {
        Data = Path.Combine(_folder.FullName, $"store{store}"),
        ListenClient = ports[0],
        ListenPeer = ports[1],
        ListenHttp = ports[2],
        HasHttpApi = true,
        LogSegmentBytes = 1 << 20,
        WaitForInit = true,
        DrainTimeoutMs = 0,
    };

    private EmbeddedStore Start(int store) =>
        _stores[store] = EmbeddedStore.Start(_options[store], NullLoggerFactory.Instance);

    private async Task StopAsync()
    {
        await (Root?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Task.WhenAll(_stores.Select(store => store.DisposeAsync().AsTask()));
    }
}
