using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <summary>Reads over any regions, with responses that stock gRPC clients accept (Wire law).</summary>
internal static class RoutedReads
{
    private const int ValueBytesMax = 2 << 20;

    public static async ValueTask<Response> GetAsync(this RoutedCall call, Request get)
    {
        await call.AdmitAsync(get);
        return call.Charge((await call.RunAsync(new RelayOperation(get) { TimeoutMs = call.LeftMs })).Response!);
    }

    /// <summary>When the values take too much, it reads fewer of the first keys again.</summary>
    public static async ValueTask<MultiGetResponse> MultiGetAsync(this RoutedCall call, MultiGetRequest asked)
    {
        await call.AdmitAsync(new Request { MultiGet = asked });
        GetOptions? options = asked.Mode != ReadMode.ReadIndex ? null
            : new() { From = KvReadFrom.Nearest, MaxStaleness = TimeSpan.FromMilliseconds(asked.MaxStalenessMs) };
        for (int count = asked.Keys.Count; ;)
        {
            var read = new MultiGetOperation([.. asked.Keys.Take(count).Select(static key => key.Memory)], options)
            {
                ExistsOnly = asked.ExistsOnly,
                BytesMax = count == 1 ? long.MaxValue : ValueBytesMax,
                TimeoutMs = call.LeftMs,
            };
            if (await TryRunAsync(call, read, mayReadLess: count > 1) && read.ReadBytes <= read.BytesMax)
            {
                return call.Charge(new MultiGetResponse { Results = { read.Values.Select(ToResult) } });
            }

            call.Port.ForgetAll();
            count = Math.Max(1, read.ReadCount / 2);
        }
    }

    /// <summary>Null = the key is absent.</summary>
    public static KeyValue? RowOf(ByteString key, GetResult read) => read.Found
        ? new KeyValue { Key = key, Value = read.Value, Revision = read.Revision, TtlMs = read.TtlMs }
        : null;

    /// <summary>False = memory is short, and the call holds too much already to wait for more.</summary>
    public static async ValueTask<bool> TryRunAsync(this RoutedCall call, RegionOperation read, bool mayReadLess)
    {
        try
        {
            await call.RunAsync(read);
            return true;
        }
        catch (GatewayException e) when (mayReadLess && e.Kind == Failure.Limited && !call.Port.MayWait)
        {
            return false;
        }
    }

    private static GetResult ToResult(ValueWithRevision? read) => read is not { } found ? new() : new()
    {
        Found = true,
        Value = UnsafeByteOperations.UnsafeWrap(found.Value),
        Revision = found.Revision,
        TtlMs = (ulong)(found.TimeToLive?.TotalMilliseconds ?? 0),
    };
}
