using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>What a transaction depends on after a scan.</summary>
internal interface IScanResult
{
    /// <summary>The keys on which the result depends.</summary>
    KeyInterval Protected { get; }

    /// <summary>Where another run will probably read.</summary>
    KeyInterval Requested { get; }

    /// <summary>Exactly the store's rows of <see cref="Protected"/>.</summary>
    List<KeyValue> Stored { get; }

    int PageCount { get; }
}
