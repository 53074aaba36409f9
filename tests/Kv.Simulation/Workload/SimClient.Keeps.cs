using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Workload;

/// <summary>A transaction keeps a key just before its TTL ends, while other callers read it by every path.</summary>
public sealed partial class SimClient
{
    private const int KeptTtlMs = 30;
    private const int KeptReaders = 4;

    /// <summary>All calls begin so close to the end of the TTL.</summary>
    private const int AroundExpiryNs = 5_000_000;

    private void Keep()
    {
        SimOperation operation = BeginOperation("keep", isWrite: true);
        var key = new KeptKey(operation.Id, _book.Problem);
        Mutation put = PutOf(key.Key, "cart");
        put.Kind = MutationKind.PutExpiring;
        put.TtlMs = KeptTtlMs;
        _pump.Submit(WriteOperation.Of(put, completed: done =>
        {
            if (done.Error is not null || !_network.IsDisturbed)
            {
                End(operation, done);
                return;
            }

            AtExpiry(-AroundExpiryNs, 0, () => CommitKeep(operation, key));

            // A write to the same region moves its time past the expiry.
            AtExpiry(0, AroundExpiryNs, () => _pump.Submit(WriteOperation.Of(DeleteOf([.. key.Key, 0]))));
            for (int i = 0; i < KeptReaders; i++)
            {
                AtExpiry(-AroundExpiryNs, AroundExpiryNs, () => ReadKept(key, isFirst: true));
            }
        }));

        void AtExpiry(int fromNs, int toNs, Action call) =>
            _events.At(operation.CalledAt.PlusMs(KeptTtlMs).PlusNs(_random.Next(fromNs, toNs)), _nextName, call);
    }

    private void CommitKeep(SimOperation operation, KeptKey key)
    {
        var check = new Mutation
        {
            Kind = MutationKind.Check,
            Key = ByteString.CopyFrom(key.Key),
            Expected = new Expectation { Value = ByteString.CopyFromUtf8("cart") },
        };
        _pump.Submit(new CommitOperation([check, PutOf(key.Key, "cart"), DeleteOf(key.FarKey)])
        {
            Completed = done =>
            {
                bool committed = ((CommitOperation)done).Committed;
                EndTransaction(operation, done, committed);
                if (committed)
                {
                    key.OnKept();
                    _events.After(PauseMsMax * 1_000_000L, _nextName, () => DeleteKept(key));
                }
            },
        });
    }

    private void DeleteKept(KeptKey key)
    {
        if (_network.IsDisturbed)
        {
            key.OnDeleting();
            _pump.Submit(WriteOperation.Of(DeleteOf(key.Key)));
        }
    }

    private void ReadKept(KeptKey key, bool isFirst)
    {
        bool wasAbsent = key.WasAbsent;
        ReadByAnyPath(key.Key, (done, value) =>
        {
            if (done.Error is not null)
            {
                return;
            }

            key.OnRead(isFound: value is not null, wasAbsent);
            if (isFirst && value is null)
            {
                ReadKept(key, isFirst: false);
            }
        });
    }

    private static Mutation DeleteOf(byte[] key) =>
        new() { Kind = MutationKind.Delete, Key = ByteString.CopyFrom(key) };
}
