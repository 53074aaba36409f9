using Kv.Base;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>What a client library has to know of a seed before it uses it.</summary>
internal static class ClusterRoute
{
    public static async Task DescribeAsync(ApiRequest request)
    {
        await request.Call.AdmitAsync(new Request { Routes = new RoutesRequest() });
        Limits limits = request.Limits;
        await request.Http.RespondAsync(json =>
        {
            json.WriteString("id", new ClusterId(request.Router.ClusterId()).ToString());
            json.WriteString("address", request.Router.Address);
            json.WriteString("not_ready", request.Router.Readiness.WhyNot);
            if (request.Router.Site() is { } site)
            {
                json.WriteStartObject("site");
                json.WriteBoolean("is_primary", WriteModes.IsPrimary(site.Mode));
                json.WriteString("why_not_primary", WriteModes.WhyNotPrimary(site.Mode));
                json.WriteBoolean("is_read_only", WriteModes.WhyReadOnly(site.Mode) is not null);
                json.WriteString("term", $"{WriteModes.TermOf(site.Mode)}");
                json.WriteTexts("partners", PartnersOf(site).Select(static id => new ClusterId(id).ToString()));
                json.WriteEndObject();
            }

            json.WriteStartObject("limits");
            json.WriteNumber("key_bytes", limits.KeyBytesMax);
            json.WriteNumber("value_bytes", limits.ValueBytesMax);
            json.WriteNumber("multi_get_keys", limits.MultiGetCountMax);
            json.WriteNumber("batch_calls", MultiplexedCalls.CallsMax);
            json.WriteNumber("transaction_keys", CommitOperation.KeysMax);
            json.WriteNumber("transaction_bytes", Math.Max(CommitOperation.BytesMax, limits.LargestPutBytes));
            json.WriteEndObject();
            json.WriteTexts("calls", ApiRoute.All.Select(static route => route.Operation).Distinct());
        });
    }

    /// <summary>A site that is no primary also names the one that is.</summary>
    private static IEnumerable<ulong> PartnersOf(Site site) => site.PartnerIds
        .Union(WriteModes.IsPrimary(site.Mode) ? [] : [site.Mode.PrimaryClusterId])
        .Where(static id => id != 0);
}
