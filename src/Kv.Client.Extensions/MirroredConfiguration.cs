using Kv.Client.Core;
using Kv.Client.Extensions;
using Microsoft.Extensions.Configuration;

namespace Kv.Client;

/// <summary>A mirror as configuration. Changes within 100 ms cause one reload.</summary>
internal sealed class MirroredConfiguration(IKvClient client, string prefix) : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(100);

    private readonly Lock _loading = new();
    private readonly BackgroundWork _reloads = new(client, "configuration", prefix);
    private KvMirror? _mirror;
    private int _isScheduled;

    public override void Load()
    {
        lock (_loading)
        {
            if (_mirror is null)
            {
                _mirror = Blocking.Run(() => KvMirror.OpenAsync(
                    client, prefix, KvMirror.BytesMaxDefault, "configuration", CancellationToken.None));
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
        Blocking.Run(() => _mirror?.DisposeAsync().AsTask() ?? Task.CompletedTask);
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

    internal sealed class Source(IKvClient client, string prefix) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new MirroredConfiguration(client, prefix);
    }
}
