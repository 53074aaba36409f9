using Kv.Client.Core;
using Microsoft.Extensions.Configuration;

namespace Kv.Client;

/// <summary>A mirror as configuration. Changes within 100 ms cause one reload.</summary>
internal sealed class MirroredConfiguration(IKvClient client, string prefix, bool isOptional)
    : ConfigurationProvider, IDisposable
{
    private const string Kind = "configuration";

    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(100);

    private readonly Lock _loading = new();
    private readonly BackgroundWork _reloads = new(client, Kind, prefix);
    private KvMirror? _mirror;
    private int _isScheduled;

    public override void Load()
    {
        lock (_loading)
        {
            if (_mirror is null)
            {
#pragma warning disable VSTHRD002 // Load is synchronous. Only the first one waits, before the host serves requests.
                _mirror = Task.Run(OpenAsync).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
                _mirror.Changed += (sender, change) => _ = ReloadSoonAsync();
            }

            var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (KeyValueEntry row in _mirror.Rows.Values)
            {
                // Data from Consul has an empty key for each folder.
                if (!row.Value.IsEmpty || !row.KeyText.EndsWith('/'))
                {
                    data[row.KeyText[prefix.Length..].TrimStart('/').Replace('/', ':')] = row.ValueText;
                }
            }

            Data = data;
        }
    }

    public void Dispose()
    {
        _reloads.Dispose();
        _ = _mirror?.DisposeAsync().AsTask();
    }

    private async Task<KvMirror> OpenAsync()
    {
        try
        {
            return await KvMirror.OpenAsync(client, prefix, KvMirror.BytesMaxDefault, Kind, CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (KvException cause) when (isOptional && BackgroundWork.IsOutage(cause))
        {
            return KvMirror.Start(client, prefix, KvMirror.BytesMaxDefault, Kind).Mirror;
        }
    }

    /// <summary>Apart from the mirror's loop, so that a value which options reject does not stop it.</summary>
    private async Task ReloadSoonAsync()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0)
        {
            await Task.Delay(Debounce).ConfigureAwait(false);
            Interlocked.Exchange(ref _isScheduled, 0);
            try
            {
                Load();
                OnReload();
                _reloads.Report(cause: null);
            }
            catch (AggregateException rejection)
            {
                _reloads.Report(rejection);
            }
        }
    }

    internal sealed class Source(IKvClient client, string prefix, bool isOptional) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) =>
            new MirroredConfiguration(client, prefix, isOptional);
    }
}
