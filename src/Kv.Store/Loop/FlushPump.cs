// Owns the flushes that changes of regions wait for, so that no other loop waits with them.
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Loop;

internal sealed class FlushPump : Pump
{
    private readonly IEngine _engine;
    private readonly Mailbox<Action> _mailbox;

    public FlushPump(IEngine engine)
    {
        _engine = engine;

        // One for each change of a region that waits.
        _mailbox = new(this, int.MaxValue);
    }

    public override string Name => "flush";

    /// <summary>Runs the action in this loop, once all batches that are written now are durable.</summary>
    public void AfterFlush(Action action) => _mailbox.Post(action);

    public override bool RunOnce()
    {
        List<Action> waiting = _mailbox.Drain();
        if (waiting.Count == 0)
        {
            return false;
        }

        _engine.MakeDurable();
        waiting.ForEach(static action => action());
        return true;
    }
}
