using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Driver;

/// <summary>
/// Allocates ids from blocks that are committed before their first id is used. A block whose outcome is not known is
/// never used, so no id is allocated twice, over all drivers of the cluster.
/// </summary>
internal sealed class IdAllocator(Leadership lead)
{
    private readonly Queue<(uint Count, Action<ulong?> Done)> _requests = new();

    /// <summary>End of the newest block proposed.</summary>
    private ulong _blockEnd;

    private ulong _next;
    private ulong _left;
    private bool _isBlockAsked;

    /// <summary>The block that was asked for is not new enough for somebody who waits.</summary>
    private bool _skipsBlock;

    /// <summary>Takes the replicated state: the end of the newest committed block.</summary>
    public void Load(ulong blockEnd) => _blockEnd = blockEnd;

    /// <summary>
    /// Allocates ids in a row. The callback gets the first, at once or later; null = there is none now, or the
    /// leadership is over.
    /// </summary>
    public void Take(uint count, Action<ulong?> done)
    {
        if (lead.IsOver)
        {
            done(null);
            return;
        }

        _requests.Enqueue((count, done));
        Serve();
    }

    /// <summary>
    /// Allocates an id above all that any driver has allocated before this call: from a block that is asked for now, so
    /// that it is committed only if no newer driver has one.
    /// </summary>
    public void TakeNewest(Action<ulong?> done)
    {
        _left = 0;
        _skipsBlock = _isBlockAsked;
        Take(1, done);
    }

    /// <summary>The leadership is over: everybody who waits is told.</summary>
    public void Close() => RefuseAll();

    private void Serve()
    {
        while (_requests.TryPeek(out (uint Count, Action<ulong?> Done) request))
        {
            if (_left < request.Count)
            {
                AskBlock();
                return;
            }

            _requests.Dequeue();
            ulong first = _next;
            _next += request.Count;
            _left -= request.Count;
            request.Done(first);
        }
    }

    private void AskBlock()
    {
        if (_isBlockAsked)
        {
            return;
        }

        _isBlockAsked = true;
        ulong first = Math.Max(_blockEnd, lead.Driver.HighestId + 1);
        first = Math.Max(first, checked(lead.Driver.State.RecoveryCount * Epoch.IdsPerRecovery));

        // A split into many regions may need more ids than a block usually has.
        ulong count = Math.Max(lead.Options.IdBlockCount, _requests.Peek().Count);
        _blockEnd = checked(first + count);
        Mutation mutation = PlacementRecords.Put(PlacementRecords.IdBlockKey, new IdBlockRecord { End = _blockEnd });
        lead.Propose(mutation, committed => OnBlock(first, count, committed));
    }

    private void OnBlock(ulong first, ulong count, bool committed)
    {
        if (lead.IsOver)
        {
            return;
        }

        _isBlockAsked = false;
        if (committed)
        {
            _next = first;
            _left = _skipsBlock ? 0 : count;
            _skipsBlock = false;
            Serve();
        }
        else
        {
            RefuseAll();
        }
    }

    private void RefuseAll()
    {
        while (_requests.TryDequeue(out (uint Count, Action<ulong?> Done) request))
        {
            request.Done(null);
        }
    }
}
