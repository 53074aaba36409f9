using System.Text;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Simulation.Standby;

/// <summary>The standby as clients see it: one store with one region, which serves gets and appends.</summary>
internal sealed class ModelSite(ModelStandby standby, TimeProvider clock)
{
    public const string Address = "standby:7400";
    public const ulong Id = 77;

    /// <summary>What clients have written since the promotion. The standby's own rows stay as they were.</summary>
    private readonly Dictionary<ByteString, string> _written = [];
    private readonly HashSet<(ByteString Session, ulong Sequence)> _applied = [];

    public string Read(ByteString key) => _written.GetValueOrDefault(key)
        ?? Encoding.UTF8.GetString(standby.Rows.GetValueOrDefault(key.ToByteArray())?.Value?.ToArray() ?? []);

    public Response Serve(Request request)
    {
        ulong now = (ulong)clock.GetUtcNow().ToUnixTimeMilliseconds() * 1_000;
        var response = new Response { Id = request.Id, RegionTime = now };
        if (request.Routes is not null)
        {
            response.Routes = Routes();
        }
        else if (standby.Mode.Kind != WriteModeKind.Writable && (!request.AnySite || request.Write is not null))
        {
            response.Error = WriteModes.Rejection(standby.Mode);
        }
        else if (request.Write is { Mutations: [var append], Identity: var identity })
        {
            bool isNew = _applied.Add((identity.Session, identity.Sequence));
            _written[append.Key] = Read(append.Key) + (isNew ? append.Value.ToStringUtf8() : "");
            response.Write = new WriteResult { Revision = 1 };
        }
        else
        {
            string value = Read(request.Get.Key);
            response.Get = new GetResult { Found = value.Length > 0, Value = ByteString.CopyFromUtf8(value) };
        }

        return response;
    }

    private RoutesResponse Routes()
    {
        var region = new Region
        {
            Id = 2,
            Epoch = new RegionEpoch { Version = 1, ConfVersion = 1 },
            Peers = { new Peer { Id = 3, StoreId = 1 } },
        };
        return new RoutesResponse
        {
            Routes = { new RegionRoute { Region = region, LeaderPeerId = 3 } },
            Stores = { new StoreInfo { Id = 1, ClientAddress = Address } },
            Site = new Site { Mode = standby.Mode, PartnerIds = { standby.Partners } },
        };
    }
}
