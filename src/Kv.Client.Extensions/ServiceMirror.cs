using System.Collections.Concurrent;
using System.Net;
using Kv.Client.Core;
using Microsoft.Extensions.Primitives;

namespace Kv.Client;

/// <summary>A mirror of registrations, by host name in any case. Thread-safe.</summary>
internal sealed class ServiceMirror : IDisposable
{
    private const int ConfirmedNamesMax = 1_000;

    /// <summary>From the start, for the first copy. Without it, no name is known to be a service or not.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan ConfirmPatience = TimeSpan.FromMilliseconds(100);

    private readonly string _prefix;
    private readonly KvMirror _mirror;
    private readonly Task _first;
    private readonly Task _started;
    private readonly ConcurrentDictionary<string, bool> _confirmedNames = [];
    private ServiceChangeToken _changed = new();
    private volatile Index? _index;

    /// <param name="client">The host's.</param>
    /// <param name="prefix">What precedes the names of services.</param>
    /// <param name="mirrored">The prefix of all services, or of one.</param>
    public ServiceMirror(IKvClient client, string prefix, string mirrored)
    {
        _prefix = prefix;
        (_mirror, _first) = KvMirror.Start(client, mirrored, KvMirror.BytesMaxDefault, "discovery", isOptional: true);
        _mirror.Changed += (_, _) => OnChanged();
        _mirror.RightChanged += (_, _) => OnChanged();
        _started = Task.WhenAny(_first, Task.Delay(StartPatience));
    }

    public IChangeToken ChangeToken => Volatile.Read(ref _changed);

    public bool IsDenied => _mirror.LacksRight;

    /// <inheritdoc cref="KvMirror.ConfirmedAt"/>
    public DateTimeOffset ConfirmedAt => _mirror.ConfirmedAt;

    /// <summary>Waits for the first copy, and once per unknown name for a registration that was just made.</summary>
    public async ValueTask WaitForAsync(string name, CancellationToken cancellationToken)
    {
        await _started.WaitAsync(cancellationToken).ConfigureAwait(false);
        if (_first.IsCompletedSuccessfully && _mirror.Failure is null && !InstancesOf(name).Any()
            && _confirmedNames.Count < ConfirmedNamesMax && _confirmedNames.TryAdd(name, true))
        {
            await _mirror.SyncAsync(cancellationToken).WaitAsync(ConfirmPatience, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public IEnumerable<DnsEndPoint> InstancesOf(string name)
    {
        IReadOnlyDictionary<KvBytes, KeyValueEntry> rows = _mirror.Rows;
        Index? index = _index;
        if (index?.Rows != rows)
        {
            index = new Index(rows, AddressesByName(rows.Values));
            _index = index;
        }

        return index.Addresses[name].Select(ServiceNames.ParseAddress).OfType<DnsEndPoint>();
    }

    public void Dispose() => _ = _mirror.DisposeAsync().AsTask();

    private ILookup<string, string> AddressesByName(IEnumerable<KeyValueEntry> rows) => rows
        .Select(row => row.KeyText[_prefix.Length..].TrimStart('/').Split('/', 2))
        .Where(static parts => parts.Length == 2)
        .ToLookup(static parts => parts[0], static parts => parts[1], StringComparer.OrdinalIgnoreCase);

    private void OnChanged() => Interlocked.Exchange(ref _changed, new ServiceChangeToken()).OnChanged();

    private sealed record Index(IReadOnlyDictionary<KvBytes, KeyValueEntry> Rows, ILookup<string, string> Addresses);
}
