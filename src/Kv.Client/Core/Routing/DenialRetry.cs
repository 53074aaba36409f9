using Kv.Client.Hosting;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>A denied request may have carried a token that has been rotated since.</summary>
internal static class DenialRetry
{
    /// <summary>True = the call is sent once more, when the token file has been read again.</summary>
    public static bool TryStart(ClientPump pump, Call call, RegionError error)
    {
        Denial denial = error.InvalidRequest?.Denied ?? Denial.None;
        bool mayHaveNewToken = pump.Options.TokenFile is not null || pump.Options.TokenSource is not null;

        // The token of a poll is seconds old, and the new one may be another user's.
        bool isPoll = call is RegionCall { Operation.ParkMs: > 0 };
        bool mayPass = denial == Denial.Unauthenticated || (denial == Denial.NoRight && isPoll);
        if (!mayHaveNewToken || !mayPass || call.WasDenied
            || call.Deadline <= pump.Now.PlusMs(2 * ClientToken.StaleMsMax))
        {
            return false;
        }

        call.WasDenied = true;
        pump.DispatchAfter(call, ClientToken.StaleMsMax);
        return true;
    }
}
