using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Kv.Client;

/// <summary>
/// Reports a change only after its callbacks have run. The discovery library polls its tokens under a lock that its
/// callback takes too, and deadlocks if a poll finds the change first.
/// </summary>
internal sealed class ServiceChangeToken : IChangeToken
{
    private readonly ConfigurationReloadToken _callbacks = new();
    private volatile bool _hasChanged;

    public bool HasChanged => _hasChanged;

    public bool ActiveChangeCallbacks => true;

    public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) =>
        _callbacks.RegisterChangeCallback(callback, state);

    public void OnChanged()
    {
        try
        {
            _callbacks.OnReload();
        }
        catch (AggregateException)
        {
            // All callbacks have run. The error of one must not stop the mirror, which serves every service.
        }

        _hasChanged = true;
    }
}
