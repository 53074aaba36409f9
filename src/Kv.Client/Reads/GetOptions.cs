using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>Options of a read.</summary>
public sealed record GetOptions
{
    /// <summary>The default options.</summary>
    public static readonly GetOptions Default = new();

    /// <summary>Gets how the read achieves linearizability.</summary>
    public KvReadMode Mode { get; init; }

    /// <summary>Gets which replica serves the read.</summary>
    public KvReadFrom From { get; init; }

    /// <summary>
    /// Gets the staleness that a read from <see cref="KvReadFrom.Nearest"/> allows; null = a linearizable read. A
    /// replica that has caught up with its leader within this time responds at once. Of two stale reads, the later one
    /// may return older data.
    /// </summary>
    public TimeSpan? MaxStaleness { get; init; }

    internal ReadMode ModeMessage => From switch
    {
        KvReadFrom.Leader => ReadModes.ToMessage(Mode),
        KvReadFrom.Nearest => ReadMode.ReadIndex,
        _ => throw new ArgumentOutOfRangeException(nameof(From), From, "no such store to read from"),
    };

    internal uint MaxStalenessMs => From == KvReadFrom.Nearest && MaxStaleness is { Ticks: > 0 } time
        ? (uint)Math.Min(time.TotalMilliseconds, uint.MaxValue)
        : 0;
}
