// Owns the mutations of one commit. Touches and completions depend on stored values, so the store reads those first,
// and checks them at the commit. Invariant: every copy of a request has the same keys and kinds in the same order,
// since a recorded outcome names failed checks by their place (Once law).
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

internal sealed class CommitSteps
{
    /// <summary>No key has it.</summary>
    private const ulong NoRevision = long.MaxValue;

    private readonly List<Mutation> _all = [];
    private readonly List<Mutation> _lastOfEach = [];
    private readonly List<(Mutation Check, Mutation Put)> _touches = [];
    private readonly List<(Mutation Check, JobHandle Job)> _completions = [];
    private readonly HashSet<Mutation> _ownChecks = new(ReferenceEqualityComparer.Instance);

    public IReadOnlyList<Mutation> All => _all;

    /// <summary>For each operation of the caller, the mutation that has its result.</summary>
    public IReadOnlyList<Mutation> Operations => _lastOfEach;

    public IEnumerable<ByteString> JobKeys => _completions.Select(static one => one.Job.Key);

    /// <summary>The touched keys that the store has not found.</summary>
    public IEnumerable<ByteString> MissingKeys =>
        _touches.Where(static one => one.Check.Expected.Revision == NoRevision).Select(static one => one.Put.Key);

    public bool NeedsReads => _ownChecks.Count > 0;

    public bool IsOwnCheck(Mutation check) => _ownChecks.Contains(check);

    public void Add(Mutation mutation)
    {
        _all.Add(mutation);
        _lastOfEach.Add(mutation);
    }

    /// <summary>Puts the key's value again, with a TTL.</summary>
    public void AddTouch(ByteString key, ulong ttlMs)
    {
        var put = new Mutation { Kind = MutationKind.PutExpiring, Key = key, TtlMs = ttlMs };
        _touches.Add((AddOwnCheck(key), put));
        Add(put);
    }

    /// <summary>Deletes the job, if the claim still holds it (Claim law).</summary>
    public void AddCompletion(JobHandle job)
    {
        _completions.Add((AddOwnCheck(job.Key), job));
        Add(new Mutation { Kind = MutationKind.Delete, Key = job.Key });
    }

    public async Task ReadAsync(RoutedCall call)
    {
        if (_ownChecks.Count > CommitOperation.KeysMax)
        {
            throw GatewayException.Invalid(
                $"{_ownChecks.Count} touches and completions, the limit is {CommitOperation.KeysMax}");
        }

        RequireTouchesAlone();
        long bytes = 0;
        foreach ((Mutation check, JobHandle job) in _completions)
        {
            if (await RoutedJob.FindClaimedAsync(call, job) is { } claimed)
            {
                check.Expected = new Expectation { Value = claimed.Value };
                Count(claimed.Value);
            }
        }

        for (int done = 0; done < _touches.Count;)
        {
            var asked = new MultiGetRequest { Keys = { _touches.Skip(done).Select(static one => one.Put.Key) } };
            foreach (GetResult read in (await call.MultiGetAsync(asked)).Results)
            {
                (Mutation check, Mutation put) = _touches[done++];
                (check.Expected.Revision, put.Value) = (read.Found ? read.Revision : NoRevision, read.Value);
                Count(read.Value);
            }
        }

        void Count(ByteString value)
        {
            bytes += value.Length;
            if (bytes > CommitOperation.BytesMax)
            {
                throw GatewayException.Invalid(
                    $"the touched values and completed jobs exceed a transaction's {CommitOperation.BytesMax} bytes");
            }
        }
    }

    private Mutation AddOwnCheck(ByteString key)
    {
        var check = new Mutation { Kind = MutationKind.Check, Key = key, Expected = new() { Revision = NoRevision } };
        _all.Add(check);
        _ownChecks.Add(check);
        return check;
    }

    private void RequireTouchesAlone()
    {
        HashSet<ByteString> touched = new(_touches.Select(static one => one.Put.Key), SeededKeys.Comparer);
        int writeCount = _all.Count(one => one.Kind != MutationKind.Check && touched.Contains(one.Key));
        if (writeCount > touched.Count)
        {
            throw GatewayException.Invalid("a key that a transaction touches can have no other write in it");
        }
    }
}
