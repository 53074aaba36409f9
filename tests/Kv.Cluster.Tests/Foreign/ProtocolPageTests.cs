using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Client;

namespace Kv.Cluster.Tests.Foreign;

/// <summary>The Python examples of docs/protocol.md, as they stand there.</summary>
[Long]
public sealed partial class ProtocolPageTests : IDisposable
{
    private const string Follow = """
        change = next(one for one in follow(sys.argv[1].split(",")[2], b"y", b"") if one.value)
        print(kv_pb2.ChangeKind.Name(change.kind), change.key, change.value)
        """;

    private const string WithoutQuorum = """
        def fails(work):
            try:
                return f"returned {work()}"
            except RuntimeError:
                return "raised"
        print(fails(lambda: transfer(cluster, b"a", b"z", 1)))
        request = kv_pb2.TransactRequest(mutations=[kv_pb2.Mutation(key=b"a", value=b"0")])
        stub = kv_pb2_grpc.KvStub(grpc.insecure_channel(sys.argv[1].split(",")[0]))
        print(kv_pb2.WriteOutcome.Name(stub.Transact(request).outcome))
        print(kv_pb2.WriteOutcome.Name(stub.Put(kv_pb2.PutRequest(key=b"a")).outcome))
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("kvpython-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Examples_AcrossSplits_AreRight_AndWithoutAQuorumFail()
    {
        OptionalTool.Require(
            PythonClientTests.Python.Value is not null && File.Exists("/usr/bin/grpc_python_plugin"),
            "python's gRPC or protoc is missing (Debian: python3-grpcio, protobuf-compiler-grpc)");
        CancellationToken token = TestContext.Current.CancellationToken;
        string page = await File.ReadAllTextAsync(Path.Combine(Programs.RepositoryRoot, "docs", "protocol.md"), token);
        string[] examples = [.. Python().Matches(page).Select(static match => match.Groups[1].Value)];
        Directory.CreateSymbolicLink(Path.Combine(_folder, "src"), Path.Combine(Programs.RepositoryRoot, "src"));
        await RunAsync("bash", "-c", Protoc().Match(page).Value);
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using KvClient client = await cluster.ConnectAsync();
        await Task.WhenAll(Enumerable.Range(100, 302).Select(i => client.PutAsync($"from/{i}", "v", token).AsTask()));
        await client.PutAsync("a", "10", token);
        (await Kvctl.RunAsync(cluster.Seeds, "region", "split", "--key", "from/250", "--timeout", "2m")).Succeeded();
        string seeds = string.Join(',', cluster.Seeds);

        string output = await RunAsync(
            PythonClientTests.Python.Value, "-c",
            string.Concat(examples) + "print(transfer(cluster, b'a', b'z', 7), transfer(cluster, b'a', b'z', 7))",
            seeds);

        Assert.StartsWith("read b'hello'\n", output, StringComparison.Ordinal);
        Assert.Equal(303, output.Split('\n').Count(static line => line.StartsWith("row ", StringComparison.Ordinal)));
        Assert.EndsWith("row b'from/python' b'hello'\nTrue False\n", output, StringComparison.Ordinal);
        Assert.Equal(("3", "7"), (await client.GetTextAsync("a", token), await client.GetTextAsync("z", token)));

        Assert.EndsWith("\nCHANGE_KIND_PUT b'z' b'7'\n", await RunAsync(
            PythonClientTests.Python.Value, "-c", string.Concat(examples) + Follow, seeds));

        await cluster.KillAsync(1);
        await cluster.KillAsync(2);
        string definitions =
            examples[0][..examples[0].IndexOf("cluster.call(", StringComparison.Ordinal)] + examples[1];
        Assert.Equal(
            "raised\nWRITE_OUTCOME_ERROR\nWRITE_OUTCOME_ERROR\n",
            await RunAsync(PythonClientTests.Python.Value, "-c", definitions + WithoutQuorum, seeds));
    }

    private async Task<string> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = _folder };
        start.Environment["no_proxy"] = "*";
        start.Environment["GRPC_VERBOSITY"] = "NONE";
        (int exitCode, string output) = await OwnProcess.RunAsync(start);
        Assert.True(exitCode == 0, output);
        return output;
    }

    [GeneratedRegex("```python\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Python();

    [GeneratedRegex(@"protoc -I .*\n.*")]
    private static partial Regex Protoc();
}
