using System.Text.Json;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using static Kv.Cluster.Tests.Overload.Dataset;

namespace Kv.Cluster.Tests.Overload;

/// <summary>Every kind of mutation, in every shape that makes it heavy, on every call that takes it.</summary>
internal static class WriteLoads
{
    private const int TransactionKeysMax = 1_000;

    /// <summary>So many of the longest keys fit a transaction.</summary>
    private const int LongestKeyCount = 480;

    /// <summary>So many stored values are within limits.rewriteBytesMax.</summary>
    private const int RewrittenCountMax = 33;

    private static readonly Mutation FailingCheck =
        new() { Kind = MutationKind.Check, Key = Text("missing"), Expected = new() { Revision = 1 } };

    public static IEnumerable<Load> All => MutationKinds.All.SelectMany(
        static row => LoadsOf(row).Select(load => load with { Kind = row.Kind }));

    private static IEnumerable<Load> LoadsOf(MutationRow row) => row.Kind == MutationKind.CheckRange
        ? RangeChecksOf(row).SelectMany(shape => TransactionsOf(row, shape))
        : ShapesOf(row).SelectMany(shape => CallsOf(row, shape));

    /// <summary>Only transactions take them. The store scans each range up to its first unchecked key.</summary>
    private static IEnumerable<Shape> RangeChecksOf(MutationRow row)
    {
        IEnumerable<int> ranges = Enumerable.Range(0, Limits.TransactionRangesMax);
        yield return new Shape("most ranges of the longest keys", (data, variant, _) =>
            [.. ranges.Select(i => Of(row, Longest($"long/{variant}/{i}"), data))])
        {
            Callers = 16,
            Variants = 4,
        };
        yield return new Shape("all keys", (_, _, _) => [new Mutation { Kind = row.Kind }]) { Callers = 64 };
    }

    private static IEnumerable<Shape> ShapesOf(MutationRow row)
    {
        // These would shrink the large values, unless their write fails.
        bool replaces = row.Kind is MutationKind.GetAndPut or MutationKind.PutKeepingTtl;
        yield return new Shape("most mutations", (data, _, countMax) =>
            [.. Enumerable.Range(0, countMax).Select(i => Of(row, Text($"small/{i:00000}"), data))])
        {
            Callers = 64,
        };
        yield return new Shape("longest keys", (data, variant, _) =>
            [.. Enumerable.Range(0, LongestKeyCount).Select(i => Of(row, Longest($"long/{variant}/{i}"), data))])
        {
            Callers = 16,
            Variants = 4,
        };
        if (row.Kind == MutationKind.Put)
        {
            yield return new Shape("most bytes", (_, variant, countMax) => MostBytes(variant, countMax))
            {
                Callers = 32,
                Variants = 4,
                HasAllReaders = true,
            };
        }

        if (row.Takes(MutationFields.Value))
        {
            yield return new Shape("largest value", (data, variant, _) =>
                [new Mutation(Of(row, Text($"sent/{variant % 8}"), data)) { Value = LargestValue }])
            {
                Variants = 8,
                HasAllReaders = row.Kind == MutationKind.Put,
            };
        }

        if (row.ReadsValue)
        {
            yield return new Shape("one stored value", (data, variant, _) => [Of(row, LargeKey(variant), data)])
            {
                Variants = LargeCount,
                PerMessage = 600,
                HasAllReaders = row.ReturnsValue && !replaces,
                ReplacesValues = replaces,
            };
            int storedCount = row.RewritesValue ? RewrittenCountMax : LargeCount;
            yield return new Shape("most stored values", (data, _, _) =>
            [
                .. Enumerable.Range(0, storedCount).Select(i => Of(row, LargeKey(i), data)),
                .. replaces ? [FailingCheck] : Array.Empty<Mutation>(),
            ])
            {
                Callers = 16,
            };
        }
    }

    private static IEnumerable<Load> CallsOf(MutationRow row, Shape shape)
    {
        int countMax = Limits.Default.BatchCountMax;
        foreach (string service in (string[])["Kv", "Gateway"])
        {
            // The gateway takes a range delete only alone.
            int count = service == "Gateway" && row.Kind == MutationKind.DeleteRange ? 1 : countMax;
            yield return shape.On($"kv.v1.{service}/Write", row, (data, variant) =>
                new WriteRequest { Mutations = { shape.Mutations(data, variant, count).Take(count) } }.ToByteArray());
        }

        var pipeline = Load.Pipeline(Request.CommandOneofCase.Write, shape.NameFor(row), shape.PerMessage, (data, i) =>
            new Request { Write = new WriteCommand { Mutations = { shape.Mutations(data, i, countMax) } } });
        yield return pipeline with
        {
            Callers = shape.PerMessage > 1 ? 4 : shape.Callers,
            HasAllReaders = shape.HasAllReaders,
            ReplacesValues = shape.ReplacesValues,
        };
        foreach (Load load in row.IsInTransactions && !shape.ReplacesValues ? TransactionsOf(row, shape) : [])
        {
            yield return load;
        }
    }

    private static IEnumerable<Load> TransactionsOf(MutationRow row, Shape shape)
    {
        foreach (string service in (string[])["Kv", "Gateway"])
        {
            yield return shape.On($"kv.v1.{service}/Transact", row, (data, variant) =>
                new TransactRequest { Mutations = { Transaction(shape, data, variant) } }.ToByteArray());
        }

        if (row.Kind != MutationKind.PutKeepingTtl)
        {
            yield return shape.On("POST /v1/transact", row, (data, variant) => Json(Transaction(shape, data, variant)));
        }
    }

    /// <summary>Nearly the 8 MiB of a write, or the 4 MiB of a transaction.</summary>
    private static Mutation[] MostBytes(int variant, int countMax)
    {
        ByteString value = UnsafeByteOperations.UnsafeWrap(LargestValue.Memory[1_024..]);
        int count = countMax < TransactionKeysMax ? 4 : 8;
        IEnumerable<ByteString> keys = Enumerable.Range(0, count).Select(i => Text($"sent/{variant}{i}"));
        return [.. keys.Select(key => new Mutation { Key = key, Value = value })];
    }

    private static Mutation[] Transaction(Shape shape, Dataset data, int variant) =>
        [.. shape.Mutations(data, variant, TransactionKeysMax - 1), new() { Key = OtherRegionKey, Value = Text("x") }];

    /// <summary>Conditions fail, so that they return the stored value. A touch succeeds, and rewrites it.</summary>
    private static Mutation Of(MutationRow row, ByteString key, Dataset data) => new()
    {
        Kind = row.Kind,
        Key = key,
        Value = row.Takes(MutationFields.Value) ? Text("1") : ByteString.Empty,
        Expected = row.Takes(MutationFields.Expected)
            ? new Expectation { Revision = row.RewritesValue ? data.RevisionOf(key) : long.MaxValue }
            : null,
        EndKey = row.Takes(MutationFields.EndKey) ? ByteString.CopyFrom([.. key.Span, 0]) : ByteString.Empty,
        Number = row.Takes(MutationFields.Number) ? 1 : 0,
        TtlMs = row.Takes(MutationFields.TtlMs) ? 86_400_000u : 0,
    };

    private static byte[] Json(Mutation[] mutations) =>
        JsonSerializer.SerializeToUtf8Bytes(new { operations = mutations.Select(Json) });

    private static Dictionary<string, object> Json(Mutation mutation)
    {
        var fields = new Dictionary<string, object> { ["key"] = mutation.Key.ToStringUtf8() };
        fields["op"] = mutation.Kind == MutationKind.PutExpiring ? "put" : RequestNames.Of(mutation.Kind);
        if (mutation.Kind == MutationKind.CheckRange)
        {
            fields["end"] = mutation.EndKey.ToStringUtf8();
        }

        if (mutation.Expected is not null)
        {
            fields["revision"] = mutation.Expected.Revision;
        }

        if (!mutation.Value.IsEmpty)
        {
            fields["value"] = mutation.Value.ToBase64();
            fields["value_encoding"] = "base64";
        }

        if (mutation.TtlMs > 0)
        {
            fields["ttl_ms"] = mutation.TtlMs;
        }

        return fields;
    }

    /// <param name="Name">In the case's name.</param>
    /// <param name="Mutations">Of a variant, given the most mutations that the call takes.</param>
    private sealed record Shape(string Name, Func<Dataset, int, int, Mutation[]> Mutations)
    {
        public int Callers { get; init; } = 256;

        public int Variants { get; init; } = 1;

        public int PerMessage { get; init; } = 1;

        public bool HasAllReaders { get; init; }

        public bool ReplacesValues { get; init; }

        public string NameFor(MutationRow row) => $"{row.Name}, {Name}";

        public Load On(string call, MutationRow row, Func<Dataset, int, byte[]> body) => new(call, NameFor(row), body)
        {
            Callers = Callers,
            Variants = Variants,
            HasAllReaders = HasAllReaders && !call.Contains("ransact", StringComparison.Ordinal),
            ReplacesValues = ReplacesValues,
        };
    }
}
