using Kv.Base;

namespace Kv.Client.Core;

/// <summary>
/// The operations in progress, in the order of submission, and their deadlines. Used by the pump only.
/// </summary>
internal sealed class OperationList
{
    /// <summary>Under overload some operation expires in every turn, and each search visits all of them.</summary>
    private const int VisitsPerMsMax = 1_000;

    private ClientOperation? _last;

    public ClientOperation? First { get; private set; }

    /// <summary>No operation expires before this.</summary>
    public Instant Due { get; private set; } = Instant.Never;

    public void Add(ClientOperation operation)
    {
        NoteDeadline(operation);
        operation.Previous = _last;
        if (_last is null)
        {
            First = operation;
        }
        else
        {
            _last.Next = operation;
        }

        _last = operation;
    }

    public void Remove(ClientOperation operation)
    {
        if (operation.Previous is null)
        {
            Invariant.Require(First == operation);
            First = operation.Next;
        }
        else
        {
            operation.Previous.Next = operation.Next;
        }

        if (operation.Next is null)
        {
            Invariant.Require(_last == operation);
            _last = operation.Previous;
        }
        else
        {
            operation.Next.Previous = operation.Previous;
        }

        operation.Previous = null;
        operation.Next = null;
    }

    /// <summary>The operations whose deadline has passed. The caller removes each before it takes the next.</summary>
    public IEnumerable<ClientOperation> TakeExpired(Instant now)
    {
        Due = Instant.Never;
        int count = 0;
        for (ClientOperation? operation = First, next; operation is not null; operation = next)
        {
            next = operation.Next;
            if (operation.Deadline <= now)
            {
                yield return operation;
            }
            else
            {
                NoteDeadline(operation);
                count++;
            }
        }

        Due = Instant.Later(Due, now.PlusMs(count / VisitsPerMsMax));
    }

    private void NoteDeadline(ClientOperation operation) => Due = operation.Deadline < Due ? operation.Deadline : Due;
}
