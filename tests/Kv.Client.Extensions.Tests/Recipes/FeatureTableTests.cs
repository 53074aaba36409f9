using System.Reflection;
using System.Text.RegularExpressions;
using Kv.Client.Extensions.Tests.EveryCall;
using Kv.Client.Queues;

namespace Kv.Client.Extensions.Tests.Recipes;

/// <summary>The table of docs/clients/README.md names all operations of each client, and only those.</summary>
public sealed class FeatureTableTests
{
    private static readonly string[][] Rows =
    [
        .. Read("docs/clients/README.md").Split('\n').Where(line => line.StartsWith("| ", StringComparison.Ordinal))
            .Skip(1).Select(line => line.Split('|', StringSplitOptions.TrimEntries)[1..^1]),
    ];

    [Fact]
    public void DotNet()
    {
        IEnumerable<string> methods = CallRows.Methods.Select(CallRows.NameOf).Select(name => name.Split('.'))
            .Where(name => name is ["IKvClient" or "KvTransaction", not ("Dispose" or "DisposeAsync")])
            .Select(name => (name[0] == "IKvClient" ? "" : "tx.") + name[1]);
        IEnumerable<string> queue = typeof(KvQueue)
            .GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Where(method => !method.IsSpecialName).Select(method => method.Name);

        Assert.Equal(methods.Concat(queue).Select(name => name.Replace("Async", "")).Distinct().Order(), Column(1));
    }

    [Theory]
    [InlineData("_client.py")]
    [InlineData("aio.py")]
    public void Python(string client)
    {
        string[] inTransactions =
            [.. MethodsOf("_transaction.py", "BaseTransaction"), .. MethodsOf(client, "Transaction")];
        string[] methods =
        [
            .. MethodsOf(client, "Client"), .. inTransactions.Select(name => "tx." + name),
            .. MethodsOf("queues/_queue.py", @"\w*Queue"),
        ];

        Assert.Equal(methods.Except(["close"]).Order(), Column(2));
        Assert.Equal(
            ["Mirrors, prefixed clients", "Discovery, administration"],
            Rows.Where(row => row[2] == "no").Select(row => row[0]));
    }

    [Fact]
    public void Http() => Assert.Equal(
        Find(Read("src/Kv.Server/Http/Api/ApiRoute.cs"), "\"/v1(/[a-z-]+)(?:/[a-z]*)?\"").Distinct().Order(),
        Column(3));

    [Fact]
    public void Grpc()
    {
        string proto = Read("src/Kv.Protocol/proto/kv/v1/kv.proto");
        IEnumerable<string> calls = Find(Find(proto, "service Gateway {(.*?)}").Single(), @"rpc (\w+)");

        Assert.Equal(calls.Concat(Find(proto, @"MUTATION_KIND_(\w+) =")).Order(), Column(4));
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(RecipeTests.Root(), path));

    private static IEnumerable<string> Find(string text, string pattern) =>
        Regex.Matches(text, pattern, RegexOptions.Singleline).Select(match => match.Groups[1].Value);

    private static IEnumerable<string> Column(int index) =>
        Rows.SelectMany(row => Find(row[index], "`(.*?)`")).Distinct().Order();

    private static IEnumerable<string> MethodsOf(string file, string type) =>
        Find(Read($"clients/python/src/kvstore/{file}"), $@"\nclass {type}\b(.*?)(?=\n\S|$)")
            .SelectMany(body => Find(body, @"\n    (?:(?:async )?def |(?=\w+ = _blocking))([a-z]\w*)"));
}
