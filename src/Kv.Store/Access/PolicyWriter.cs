// Owns the write of each new access policy, so that no other loop waits for its sync.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol.V1;

namespace Kv.Store.Access;

internal sealed class PolicyWriter : Pump
{
    private readonly IEngine _engine;
    private readonly LocalPolicy _local;
    private readonly Mailbox<AccessPolicy> _mailbox;

    public PolicyWriter(IEngine engine, LocalPolicy local)
    {
        (_engine, _local, _mailbox) = (engine, local, new Mailbox<AccessPolicy>(this, 1));
        local.OnNewer = policy => _mailbox.TryPost(policy);
    }

    public override string Name => "access";

    public override Instant NextDue => Instant.Never;

    public override bool RunOnce()
    {
        _mailbox.Drain();
        AccessPolicy policy = _local.Current.Message;
        if (policy.Version == _local.Confirmed)
        {
            return false;
        }

        using IEngineBatch batch = _engine.NewBatch();
        LocalPolicy.Add(batch, policy);
        _engine.Write(batch, sync: true);
        _local.Confirm(policy);
        return true;
    }
}
