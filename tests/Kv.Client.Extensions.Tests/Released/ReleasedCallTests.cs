using System.Globalization;
using Kv.Client.Extensions.Tests.Recipes;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Kv.Client.Extensions.Tests.Released;

/// <summary>
/// A new overload keeps the binary surface, yet can change what source code binds to. So each way of writing a key,
/// value or bound is compiled against a release and against today's client.
/// </summary>
[Long]
public sealed class ReleasedCallTests
{
    private const string Opening = """
        using System; using Kv.Client;
        class Blob { public static implicit operator ReadOnlyMemory<byte>(Blob blob) => default; }
        class Calls(IKvClient face, KvClient client, DelegatingKvClient decorator, WriteBatch batch, KvTransaction tx,
            byte[] bytes, ReadOnlyMemory<byte> memory, ArraySegment<byte> segment, KvBytes either, Blob blob) {
        """;

    private static readonly string[] Arguments =
    [
        "\"text\"", "bytes", "memory", "bytes.AsMemory()", "segment", "either", "blob", "default", "[1]",
        "new(bytes)", "new(bytes, 0, 1)",
    ];

    private static readonly string[] Clients = ["face", "client", "decorator"];

    private static readonly string[] ClientCalls =
    [
        "GetAsync({0})", "DeleteAsync({0})", "ScanPrefixAsync({0})", "PutAsync({0}, {1})",
        "PutAsync({0}, {1}, PutOptions.Default)", "PutIfAbsentAsync({0}, {1})", "GetAndPutAsync({0}, {1})",
        "CompareAndPutAsync({0}, KvExpectation.Absent, {1})", "AppendAsync({0}, {1})", "DeleteRangeAsync({0}, {1})",
    ];

    private static readonly string[] OtherCalls =
    [
        "batch.Put({0}, {1})", "batch.Put({0}, {1}, PutOptions.Default)", "batch.PutIfAbsent({0}, {1})",
        "batch.CompareAndPut({0}, KvExpectation.Absent, {1})", "batch.Delete({0})", "tx.Put({0}, {1})",
        "KvExpectation.Value({0})", "new KvRange({0}, {1})", "KvRange.Prefix({0})",
    ];

    private static readonly Lazy<IMethodSymbol?[]> BoundToday =
        new(() => Bind([.. Calls().Distinct()], typeof(KvClient).Assembly.Location));

    [Theory]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    public void Call_ThatCompiledWithARelease_Compiles_AndCanStillBeMocked(string version)
    {
        string[] calls = [.. Calls().Distinct()];
        string released = Path.Combine(RecipeTests.Root(), "artifacts", "releases", version, "Kv.Client.dll");

        IMethodSymbol?[] before = Bind(calls, released);
        IMethodSymbol?[] now = BoundToday.Value;

        Assert.InRange(before.Count(method => method is not null), calls.Length / 3, calls.Length);
        string[] rejected = [.. calls.Where((_, i) => before[i] is not null && now[i] is null)];
        Assert.True(rejected.Length == 0, $"these do not compile:\n{string.Join('\n', rejected)}");

        // Only an overload for arrays can reject null arrays that would delete all keys.
        string[] moved =
        [
            .. calls.Where((call, i) => before[i] is { IsVirtual: true } or { IsAbstract: true }
                && before[i]!.ToDisplayString() != now[i]!.ToDisplayString()
                && now[i] is not { Name: nameof(IKvClient.DeleteRangeAsync), IsGenericMethod: true }),
        ];
        Assert.True(moved.Length == 0, $"these call another method:\n{string.Join('\n', moved)}");
    }

    private static IEnumerable<string> Calls() =>
        from call in Clients.SelectMany(client => ClientCalls.Select(call => $"{client}.{call}")).Concat(OtherCalls)
        from first in Arguments
        from second in Arguments
        select string.Format(CultureInfo.InvariantCulture, call, first, second);

    /// <summary>The method that each call binds to; null for a call that does not compile.</summary>
    private static IMethodSymbol?[] Bind(string[] calls, string client)
    {
        IEnumerable<string> others = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator).Where(path => Path.GetFileName(path) != "Kv.Client.dll");
        SyntaxTree source = CSharpSyntaxTree.ParseText(
            Opening + string.Concat(calls.Select((call, i) => $"\nvoid Call{i}() => {call};")) + "}");
        SemanticModel model = CSharpCompilation
            .Create("calls", [source], others.Append(client).Select(path => MetadataReference.CreateFromFile(path)))
            .GetSemanticModel(source);
        HashSet<int> badLines =
        [
            .. model.GetDiagnostics().Where(one => one.Severity == DiagnosticSeverity.Error)
                .Select(one => one.Location.GetLineSpan().StartLinePosition.Line),
        ];
        return
        [
            .. source.GetRoot().DescendantNodes().OfType<MethodDeclarationSyntax>().Select(method =>
                badLines.Contains(method.GetLocation().GetLineSpan().StartLinePosition.Line)
                    ? null
                    : (IMethodSymbol?)model.GetSymbolInfo(method.ExpressionBody!.Expression).Symbol),
        ];
    }
}
