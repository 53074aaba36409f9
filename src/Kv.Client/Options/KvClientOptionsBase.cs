using System.ComponentModel;
using System.Text;
using Kv.Protocol;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>
/// Keeps the init-only setters of <see cref="KvClientOptions"/> for programs that were compiled against 0.1.0.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record KvClientOptionsBase
{
    private protected IReadOnlyList<string> SeedsHeld = [];
    private protected TimeSpan? OperationTimeoutHeld;
    private protected TimeSpan AttemptTimeoutHeld = TimeSpan.FromMilliseconds(1500);
    private protected int OperationsMaxHeld = 64 * 1024;
    private protected int InFlightPerStoreMaxHeld = 1024;
    private protected int InFlightBytesPerStoreMaxHeld = 16 * 1024 * 1024;
    private protected Limits LimitsHeld = Limits.Default;
    private protected ILoggerFactory? LoggerFactoryHeld;
    private protected TimeProvider ClockHeld = TimeProvider.System;

    private protected KvClientOptionsBase()
    {
    }

    /// <inheritdoc cref="KvClientOptions.Seeds"/>
    public IReadOnlyList<string> Seeds
    {
        get => SeedsHeld;
        init => SeedsHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.OperationTimeout"/>
    public TimeSpan OperationTimeout
    {
        get => OperationTimeoutHeld ?? TimeSpan.FromSeconds(10);
        init => OperationTimeoutHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.AttemptTimeout"/>
    public TimeSpan AttemptTimeout
    {
        get => AttemptTimeoutHeld;
        init => AttemptTimeoutHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.OperationsMax"/>
    public int OperationsMax
    {
        get => OperationsMaxHeld;
        init => OperationsMaxHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.InFlightPerStoreMax"/>
    public int InFlightPerStoreMax
    {
        get => InFlightPerStoreMaxHeld;
        init => InFlightPerStoreMaxHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.InFlightBytesPerStoreMax"/>
    public int InFlightBytesPerStoreMax
    {
        get => InFlightBytesPerStoreMaxHeld;
        init => InFlightBytesPerStoreMaxHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.Limits"/>
    public Limits Limits
    {
        get => LimitsHeld;
        init => LimitsHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.LoggerFactory"/>
    public ILoggerFactory? LoggerFactory
    {
        get => LoggerFactoryHeld;
        init => LoggerFactoryHeld = value;
    }

    /// <inheritdoc cref="KvClientOptions.Clock"/>
    public TimeProvider Clock
    {
        get => ClockHeld;
        init => ClockHeld = value;
    }

    /// <summary>Prints nothing, since <see cref="KvClientOptions"/> prints these options.</summary>
    /// <param name="builder">Receives the text.</param>
    /// <returns>False.</returns>
    protected virtual bool PrintMembers(StringBuilder builder) => false;
}
