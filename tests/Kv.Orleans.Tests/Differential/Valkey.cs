using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using StackExchange.Redis;

namespace Kv.Orleans.Tests.Differential;

/// <summary>A valkey-server on a Unix socket, and Orleans's Redis providers on it.</summary>
internal sealed class Valkey : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-valkey");
    private readonly Process _process;

    private Valkey(string program) => _process = TestScope.Start(new ProcessStartInfo(
        program, ["--port", "0", "--unixsocket", Socket, "--save", "", "--dir", _folder.FullName, "--logfile", "log"]));

    public Providers Providers { get; private set; } = null!;

    private string Socket => Path.Combine(_folder.FullName, "socket");

    public static async Task<Valkey> StartAsync()
    {
        string program = $"{Providers.RepositoryRoot}/artifacts/tools/valkey/bin/valkey-server";
        OptionalTool.Require(File.Exists(program), "valkey-server is not installed: run eng/setup.sh --long");
        var valkey = new Valkey(program);
        await Wait.UntilAsync(() => File.Exists(valkey.Socket));
        valkey.Providers = new Providers(silo => silo
            .UseRedisClustering(options => options.ConfigurationOptions = valkey.Options())
            .UseRedisReminderService(options => options.ConfigurationOptions = valkey.Options())
            .AddRedisGrainStorageAsDefault(options =>
            {
                options.ConfigurationOptions = valkey.Options();
                options.DeleteStateOnClear = true;
            }));
        var lifecycle = ActivatorUtilities.CreateInstance<SiloLifecycleSubject>(valkey.Providers.Services);
        ((ILifecycleParticipant<ISiloLifecycle>)valkey.Providers.Storage).Participate(lifecycle);
        await lifecycle.OnStart();
        return valkey;
    }

    public async ValueTask DisposeAsync()
    {
        await Providers.DisposeAsync();
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _folder.Delete(recursive: true);
    }

    private ConfigurationOptions Options() => new()
    {
        EndPoints = { new UnixDomainSocketEndPoint(Socket) },
        ConnectTimeout = 60_000,
        AsyncTimeout = 60_000,
    };
}
