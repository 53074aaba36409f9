// Owns what a response tells of other callers' transactions. Anyone with a write session can resolve its intents and
// void its writes (Access law).
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Access;

internal static class SessionSecrets
{
    public static void Hide(Response response, bool maySee, AccessGuard guard)
    {
        if (response.View is { } opened && opened.Holds.Count + opened.Verdicts.Count > 0)
        {
            response.View = Hide(opened, maySee);
        }
        else if (!maySee && response.Error?.KeyHeld is { Transaction: not null } held)
        {
            response.Error = new RegionError(response.Error) { KeyHeld = new KeyHeld { Key = held.Key } };
            if (held.IsLate)
            {
                response.Error.Message += guard.DescribeWait?.Invoke(held);
                guard.EndTransaction(held);
            }
        }
    }

    /// <summary>
    /// The client matches the intents of one store with the commit records of another, which may be in another mode.
    /// So the hashed name is always there, and the plain one where it may be.
    /// </summary>
    private static ViewStepResult Hide(ViewStepResult opened, bool maySee)
    {
        ViewStepResult shown = opened.Clone();
        if (!maySee)
        {
            shown.Holds.Clear();
            shown.Verdicts.Clear();
        }

        shown.Holds.Add(opened.Holds.Select(static one => new ViewHold(one) { Transaction = Hashed(one.Transaction) }));
        shown.Verdicts.Add(opened.Verdicts.Select(Hashed));
        return shown;
    }

    private static TransactionId Hashed(TransactionId id) =>
        TransactionIdentity.FromMessage(id)!.Value.Hashed().ToMessage();
}
