using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Extensions.Tests.KeyRing;

/// <summary>An instance of an application, whose key ring is in a cluster or in a directory.</summary>
internal sealed class KeyRingInstance : IDisposable
{
    private readonly ConcurrentDictionary<string, bool> _handledKeys = new();
    private readonly IHost _host;

    public KeyRingInstance(IKvClient client, Action<IDataProtectionBuilder>? configure = null) => _host = Build(
        configure,
        keys => keys.PersistKeysToKvStore().Services.AddSingleton<IKvClient>(new Recorder(client, _handledKeys)));

    public KeyRingInstance(DirectoryInfo directory, Action<IDataProtectionBuilder>? configure = null) =>
        _host = Build(configure, keys => keys.PersistKeysToFileSystem(directory));

    public IKeyManager Keys => _host.Services.GetRequiredService<IKeyManager>();

    /// <summary>The stored keys whose change the watch has finished with.</summary>
    public string[] HandledKeys => [.. _handledKeys.Keys];

    private IDataProtector Cookies => _host.Services.GetDataProtector("cookies");

    public Task StartAsync() => _host.StartAsync(TestContext.Current.CancellationToken);

    /// <summary>Null = the instance cannot issue a cookie.</summary>
    public string? TryIssue()
    {
        try
        {
            return Cookies.Protect("ann");
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    public bool Accepts(string? cookie) =>
        cookie is not null && Record.Exception(() => Cookies.Unprotect(cookie)) is null;

    public void Dispose() => _host.Dispose();

    private static IHost Build(Action<IDataProtectionBuilder>? configure, Action<IDataProtectionBuilder> persist)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        IDataProtectionBuilder keys = builder.Services.AddDataProtection().SetApplicationName("shop");
        configure?.Invoke(keys);
        persist(keys);

        // ASP.NET Core would spend seconds on each key that it cannot decrypt.
        builder.Services.Configure<KeyManagementOptions>(options => typeof(KeyManagementOptions)
            .GetProperty("DefaultKeyResolverRetryDelay", BindingFlags.Instance | BindingFlags.NonPublic)
            ?.SetValue(options, TimeSpan.Zero));
        return builder.Build();
    }

    private sealed class Recorder(IKvClient inner, ConcurrentDictionary<string, bool> handledKeys)
        : DelegatingKvClient(inner)
    {
        public override async IAsyncEnumerable<KvChanges> WatchAsync(
            KvRange range, KvWatchOptions? options = null,
            [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            await foreach (KvChanges changes in base.WatchAsync(range, options, cancellationToken))
            {
                try
                {
                    yield return changes;
                }
                finally
                {
                    changes.ToList().ForEach(change => handledKeys[change.KeyText] = true);
                }
            }
        }
    }
}
