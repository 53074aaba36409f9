using System.Text;
using System.Text.Json;
using Kv.Base;
using Kv.Client;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Foreign;

/// <summary>Random tuples in .NET, in the Python package, and in npm's fdb-tuple.</summary>
public sealed class TupleEncodingTests
{
    private const string Python = """
        import json, struct, sys, uuid
        from kvstore import tuples
        read = dict(null=lambda _: None, bytes=bytes.fromhex, text=lambda t: bytes.fromhex(t).decode(), integer=int,
            double=lambda t: struct.unpack(">d", bytes.fromhex(t))[0], bool=lambda t: t == "True", guid=uuid.UUID)
        for row in json.load(open(sys.argv[1])):
            values = tuple(read[kind](text) for kind, text in row)
            assert repr(tuples.unpack(tuples.pack(*values))) == repr(values)
            print(tuples.pack(*values).hex())
        """;

    private const string JavaScript = """
        const bytes = (text) => Buffer.from(text, "hex");
        const read = { null: () => null, bytes, text: (t) => bytes(t).toString(), integer: BigInt,
          double: (t) => ({ type: "double", value: bytes(t).readDoubleBE() }), bool: (t) => t === "True",
          guid: (t) => ({ type: "uuid", value: bytes(t.replaceAll("-", "")) }) };
        for (const row of JSON.parse(require("fs").readFileSync(process.argv[1]))) {
          console.log(require("fdb-tuple").pack(row.map(([kind, text]) => read[kind](text))).toString("hex"));
        }
        """;

    private static readonly string[] Kinds = ["null", "bytes", "text", "integer", "double", "bool", "guid"];

    private static readonly object[] Edges =
    [
        0L, long.MinValue, long.MaxValue, ulong.MaxValue, 255L, 256L, -255L, -256L, 0.0, -0.0, double.Epsilon,
        double.PositiveInfinity, double.NegativeInfinity, "", Array.Empty<byte>(),
    ];

    private readonly object?[][] _tuples = Draw(new DeterministicRandom(TestVariables.Seed()));

    [Fact]
    public void Keys_UnpackToTheirValues_AndSortAsTheyDo()
    {
        Assert.All(_tuples, static tuple => Assert.Equal(tuple, KvTuple.Unpack(KvTuple.Pack(tuple))));
        object?[][] byKey = [.. _tuples.OrderBy(KvTuple.Pack, KeyOrder.Instance)];
        Assert.All(byKey.Zip(byKey.Skip(1)), static pair => Assert.True(Compare(pair.First, pair.Second) <= 0));
    }

    [Fact]
    public Task Python_HasTheSameBytes()
    {
        OptionalTool.Require(PythonClientTests.Python.Value is not null, "python's gRPC is missing");
        return CheckAsync(PythonClientTests.Python.Value!, "-c", Python);
    }

    [Fact]
    public Task FdbTuple_HasTheSameBytes()
    {
        OptionalTool.Require(
            Directory.Exists($"{Programs.RepositoryRoot}/artifacts/js/node_modules/fdb-tuple"), "fdb-tuple is missing");
        return CheckAsync("node", "-e", JavaScript);
    }

    internal static object?[][] Draw(DeterministicRandom random) =>
        [.. Enumerable.Range(0, 10_000).Select(_ => Some(random, () => DrawValue(random)))];

    private static T[] Some<T>(DeterministicRandom random, Func<T> draw) =>
        [.. Enumerable.Range(0, random.Next(5)).Select(_ => draw())];

    private static object? DrawValue(DeterministicRandom random) => random.Next(8) switch
    {
        0 => null,
        1 => Some(random, () => (byte)(random.Next(4) - 2)),
        2 => string.Concat(Some(random, () => ((string[])["\0", "a", "ÿ", "\uffff", "😀"])[random.Next(5)])),
        3 => (long)random.NextUInt64() >> random.Next(64),
        4 => BitConverter.UInt64BitsToDouble(random.NextUInt64()) is var number and not double.NaN ? number : 1.0,
        5 => random.Chance(0.5),
        6 => new Guid([.. Enumerable.Range(0, 16).Select(_ => (byte)random.Next(256))]),
        _ => Edges[random.Next(Edges.Length)],
    };

    internal static string[] Describe(object? value) => value switch
    {
        null => ["null", ""],
        byte[] bytes => ["bytes", Convert.ToHexString(bytes)],
        string text => ["text", Convert.ToHexString(Encoding.UTF8.GetBytes(text))],
        double number => ["double", $"{BitConverter.DoubleToUInt64Bits(number):x16}"],
        bool flag => ["bool", $"{flag}"],
        Guid id => ["guid", $"{id}"],
        _ => ["integer", FormattableString.Invariant($"{value}")],
    };

    private static int Compare(object?[] one, object?[] other) =>
        one.Zip(other, CompareValues).Append(one.Length - other.Length).FirstOrDefault(static order => order != 0);

    /// <summary>Bytes, text by code points, and GUIDs sort as their hexadecimal form does.</summary>
    private static int CompareValues(object? one, object? other) => (Describe(one), Describe(other)) switch
    {
        var (a, b) when a[0] != b[0] => Array.IndexOf(Kinds, a[0]) - Array.IndexOf(Kinds, b[0]),
        (["integer", var a], [_, var b]) => Int128.Parse(a, null).CompareTo(Int128.Parse(b, null)),
        (["double", _], _) => default(System.Numerics.TotalOrderIeee754Comparer<double>)
            .Compare((double)one!, (double)other!),
        var (a, b) => string.CompareOrdinal(a[1], b[1]),
    };

    private async Task CheckAsync(params string[] program)
    {
        using var folder = new TemporaryFolder();
        string described = JsonSerializer.Serialize(_tuples.Select(static tuple => tuple.Select(Describe)));
        await File.WriteAllTextAsync(folder["tuples"], described);

        string printed = await Tools.RunAsync(
            "env",
            [
                "PYTHONPATH=clients/python/src", "PYTHONDONTWRITEBYTECODE=1", "NODE_PATH=artifacts/js/node_modules",
                .. program, folder["tuples"],
            ]);

        Assert.Equal(
            _tuples.Select(static tuple => Convert.ToHexStringLower(KvTuple.Pack(tuple))), printed.Split('\n')[..^1]);
    }
}
