// Owns a caller without a library, whose requests are malformed. Every store has to reject each of them, and to name
// the wrong field, unless the request has to be sent again anyway.
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Simulation.Features;

internal sealed class SimMistakes(IReadOnlyList<SimStore> stores, Limits limits, FeatureTasks tasks)
{
    private static readonly ByteString Key = TenantKeys.Of("mistake");
    private static readonly ByteString LowerKey = TenantKeys.Of("a");

    private readonly ByteString _longKey = ByteString.CopyFrom(new byte[limits.BoundBytesMax + 1]);

    public Task SendOneAsync()
    {
        (string field, Request request) = tasks.Pick([.. WrongWrites(), .. WrongSteps(), .. WrongReads()]);
        string sent = $"a {request.CommandCase} with the wrong field '{field}'";
        tasks.Pick(stores).Submit("ann", request, response =>
        {
            bool isNamed = response.Error?.InvalidRequest?.Field == field;
            tasks.Require(
                isNamed || response.Error is { NotReady: not null } or { ServerIsBusy: not null }
                    or { KeyHeld: not null },
                $"{sent} has got {response}");
            tasks.Count(isNamed ? "mistake named" : "mistake not admitted");
        });
        return Task.CompletedTask;
    }

    private static Request Write(params Mutation[] mutations) => new() { Write = new() { Mutations = { mutations } } };

    private static Mutation Put() => new() { Kind = MutationKind.Put, Key = Key };

    private static Mutation Guarded(MutationKind kind, Expectation? expected) =>
        new() { Kind = kind, Key = Key, Expected = expected };

    private (string Field, Request Request)[] WrongWrites() =>
    [
        ("mutations", Write()),
        ("mutations", Write([.. Enumerable.Repeat(Put(), limits.BatchCountMax + 1)])),
        ("mutations", Write(new Mutation { Kind = MutationKind.CheckRange, Key = LowerKey, EndKey = Key })),
        ("first_index", new() { Write = new() { FirstIndex = uint.MaxValue, Mutations = { Put() } } }),
        ("key", Write(new Mutation { Kind = MutationKind.Put })),
        ("key", Write(new Mutation { Kind = MutationKind.Put, Key = _longKey })),
        ("key", Write(new Mutation { Kind = MutationKind.DeleteRange, Key = _longKey })),
        ("end_key", Write(new Mutation { Kind = MutationKind.DeleteRange, Key = Key, EndKey = LowerKey })),
        ("end_key", Write(new Mutation { Kind = MutationKind.Delete, Key = LowerKey, EndKey = Key })),
        ("ttl_ms", Write(new Mutation { Kind = MutationKind.PutExpiring, Key = Key })),
        ("ttl_ms", Write(new Mutation { Kind = MutationKind.PutLease, Key = Key, TtlMs = ulong.MaxValue })),
        ("ttl_ms", Write(new Mutation { Kind = MutationKind.Delete, Key = Key, TtlMs = 1 })),
        ("number", Write(new Mutation { Kind = MutationKind.Sequence, Key = Key, Number = -1 })),
        ("value", Write(new Mutation { Kind = MutationKind.Delete, Key = Key, Value = Key })),
        ("expected", Write(Guarded(MutationKind.Put, new() { Absent = true }))),
        ("expected", Write(Guarded(MutationKind.CompareAndPut, expected: null))),
        ("expected", Write(Guarded(MutationKind.CompareAndPut, new() { Absent = false }))),
        ("expected", Write(Guarded(MutationKind.CompareAndPut, new() { Revision = 0 }))),
        ("expected", Write(Guarded(MutationKind.CompareAndDelete, expected: null))),
        ("expected", Write(Guarded(MutationKind.CompareAndDelete, new() { Absent = true }))),
    ];

    private static (string Field, Request Request)[] WrongSteps() =>
    [
        ("mutations", new() { Step = new() { Kind = StepKind.Hold, Key = Key } }),
        ("identity", new() { Step = new() { Kind = StepKind.Probe, Key = Key } }),
        ("transaction", new() { Step = new() { Kind = StepKind.Ask, Key = Key } }),
    ];

    private (string Field, Request Request)[] WrongReads() =>
    [
        ("key", new() { Get = new() }),
        ("keys", new() { MultiGet = new() }),
        ("key", new() { Scan = new() { StartKey = _longKey } }),
        ("start_key", new() { Scan = new() { StartKey = Key, EndKey = LowerKey } }),
        ("key", new() { ViewPage = new() { StartKey = _longKey } }),
        ("keys", new() { ViewPage = new() { StartKey = Key, Keys = { LowerKey } } }),
        ("view_id", new() { View = new() { Kind = ViewStepKind.Open } }),
        ("pause_ms", new() { View = new() { Kind = ViewStepKind.Pause, ViewId = 1, PauseMs = uint.MaxValue } }),
        ("age_seconds", new() { View = new() { Kind = ViewStepKind.Open, ViewId = 1, AgeSeconds = uint.MaxValue } }),
        ("kind", new() { WriteMode = new() { Kind = (WriteModeKind)99 } }),
    ];
}
