using Grpc.Core;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Client;
using Kv.Server.Ports;
using Kv.Store;

namespace Kv.Server.Access;

/// <summary>kv.v1.Access, on the client port.</summary>
internal sealed class AccessService(AdminService admin, bool asksForCertificates) : Protocol.V1.Access.AccessBase
{
    public const string Exposed = "mode on needs TLS: a store listens beyond loopback without it, so anybody could "
        + "read tokens or join as a store";

    private const int ConfirmMs = 5_000;
    private const int LookMs = 20;

    public GrpcService Bind() =>
        new(AccessReflection.Descriptor.Services[0], binder => Protocol.V1.Access.BindService(binder, this));

    public override Task<GetPolicyResponse> GetPolicy(GetPolicyRequest request, ServerCallContext context) =>
        admin.AskAsync<GetPolicyResponse>((placement, done) => placement.Ask(request, done), context);

    public override async Task<SetPolicyResponse> SetPolicy(SetPolicyRequest request, ServerCallContext context)
    {
        LocalStore store = admin.Serving().Store;
        if (request.Policy?.Mode == AccessMode.On && store.Policy.Current.Mode != AccessMode.On
            && (store.Policy.IsExposed || OthersOf(store).Any(id => store.Policy.NewsOf(id).IsExposed)))
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, Exposed);
        }

        if (request.Policy is { Mode: not AccessMode.On } && store.Policy.Current.Message.Mode == AccessMode.On
            && FindStoreThatNeedsAccessControl(store) is { } needy)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, OpenClusters.WhyNotSwitch($"store {needy}"));
        }

        bool addsCertificate =
            CertificatesOf(request.Policy).Except(CertificatesOf(store.Policy.Current.Message)).Any();
        string user = CallGuard.UserOf(context).User.Name;
        SetPolicyResponse response = await admin.AskAsync<SetPolicyResponse>(
            (placement, done) => placement.Ask(request, user, Tokens.New(Tokens.StorePrefix), done), context);
        ulong version = request.DryRun ? 0 : response.Change?.Version ?? 0;
        ulong[] self = [admin.Serving().Identity.Self.Id];
        IEnumerable<ulong> unconfirmed = self.Where(_ => store.Policy.Confirmed < version)
            .Concat(OthersOf(store).Where(id => store.Policy.NewsOf(id).Confirmed < version));

        // The caller has to hear of the change before its deadline.
        double waitMs = Math.Min(ConfirmMs, (context.Deadline - DateTime.UtcNow).TotalMilliseconds / 2);
        for (int waited = 0; waited < waitMs && unconfirmed.Any(); waited += LookMs)
        {
            await Task.Delay(LookMs, CancellationToken.None);
        }

        response.UnconfirmedStores.Add(unconfirmed);
        if (addsCertificate && !asksForCertificates)
        {
            response.Warnings.Add("a user's certificate has no effect until tls.clients is optional or certificate");
        }

        return response;
    }

    private static IEnumerable<string> CertificatesOf(AccessPolicy? policy) =>
        policy?.Users.SelectMany(static user => user.Certificates) ?? [];

    private ulong? FindStoreThatNeedsAccessControl(LocalStore store) => store.Policy.NeedsAccessControl
        ? admin.Serving().Identity.Self.Id
        : OthersOf(store).Cast<ulong?>().FirstOrDefault(id => store.Policy.NewsOf(id!.Value).NeedsAccessControl);

    private IEnumerable<ulong> OthersOf(LocalStore store)
    {
        StoreInfo[] others = [.. store.OtherStores().Where(other => !store.IsLost(new StoreId(other.Id)))];
        StoreInfo self = admin.Serving().Identity.Self;
        return others.Where(other => !self.HasAddressOf(other) && !others.Any(rival => RunsInsteadOf(rival, other)))
            .Select(static other => other.Id);

        // Of the stores at one address, the one that runs confirms new policies. It may be the older one.
        bool RunsInsteadOf(StoreInfo rival, StoreInfo other)
        {
            int order = store.Policy.NewsOf(rival.Id).Confirmed.CompareTo(store.Policy.NewsOf(other.Id).Confirmed);
            return order == 0 ? rival.Replaces(other) : order > 0 && rival.HasAddressOf(other);
        }
    }
}
