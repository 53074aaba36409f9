using System.Reflection;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Kv.Client.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace Kv.Client.Extensions.Tests.Recipes;

/// <summary>
/// Compiles every C# example of the docs, and runs it against a cluster. Those of recipes.md are parts of the samples,
/// see <see cref="RecipeTests"/>. Those of embedded mode are whole programs, which the long tier builds.
/// </summary>
public sealed partial class DocExampleTests
{
    /// <summary>What the examples take for granted.</summary>
    private const string Surroundings = """
        using System; using System.Linq; using System.Threading; using System.Threading.Tasks;
        using Kv.Client; using Kv.Client.Admin; using Kv.Client.Queues; using Kv.Client.Testing;
        using Microsoft.AspNetCore.Builder; using Microsoft.AspNetCore.Http; using Microsoft.AspNetCore.OutputCaching;
        using Microsoft.AspNetCore.DataProtection; using Microsoft.Extensions.DependencyInjection;
        using System.Security.Cryptography.X509Certificates;

        public record Shop(IKvClient Kv);
        public record Order(int Id, string Status);
        public record Person(string Name);
        public record Ticket(Person Assignee);
        public class Mailer : IKvJobHandler
        {
            public Task HandleAsync(KvJob job, CancellationToken token) => Task.CompletedTask;
        }
        public class Examples(IKvClient client)
        {
            string key = "k", changed = "v", data = "v", id = "1", user = "ann", today = "today", token = null;
            string[] args = [];
            long sum;
            CancellationToken stop = new CancellationTokenSource(1_000).Token;
            Task SendMailAsync(Order order, string key, CancellationToken token) => Task.CompletedTask;
            System.IO.TextWriter Console = new System.IO.StringWriter();
            IProgress<Kv.Protocol.V1.StoreStatus> progress;
            WebApplicationBuilder builder => WebApplication.CreateBuilder();
            WebApplication app => builder.Build();
            Task ReportAsync(CancellationToken token) => Task.CompletedTask;
        """;

    /// <summary>These never return, or need other machines.</summary>
    private static readonly string[] NotRun = ["app.Run()", "store1:7400", "GetEnvironmentVariable"];

    [Fact]
    [Sweep]
    public async Task EveryExample_CompilesAndRuns()
    {
        CancellationToken ct = TestContext.Current.CancellationToken;
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, cancellationToken: ct);
        await cluster.Client.PutAsync("acct/1", "100", ct);
        string root = RecipeTests.Root();
        WriteCertificate(Path.Combine(AppContext.BaseDirectory, "keys"));
        string[] examples =
        [
            .. Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories)
                .Concat(Directory.GetDirectories(Path.Combine(root, "src")).Append(root)
                    .SelectMany(directory => Directory.GetFiles(directory, "README.md")))
                .Where(path => Path.GetFileName(path) is not ("recipes.md" or "embedded.md"))
                .Order(StringComparer.Ordinal)
                .SelectMany(path => Example().Matches(File.ReadAllText(path)))
                .Where(match => !match.Value.Contains("AddKvStore()", StringComparison.Ordinal))
                .Select(match => Seeds().Replace(match.Groups[1].Value, cluster.Seeds).Replace("using Kv.Client;", ""))
                .Select(code => code.Replace("\"keys.", $"@\"{AppContext.BaseDirectory}keys.")),
        ];
        Type compiled = Compile(
            Surroundings + string.Concat(
                examples.Select((code, i) => $"public async Task E{i}() {{\n{code}}}\n")) + "}");

        Assert.True(examples.Length >= 18, $"{examples.Length} examples were found");
        foreach ((int index, string code) in examples.Index().Where(one => !NotRun.Any(one.Item.Contains)))
        {
            TestScope.Current.OnFailure("the example", () => code);
            await (Task)compiled.GetMethod($"E{index}")!.Invoke(
                Activator.CreateInstance(compiled, cluster.Client), [])!;
        }
    }

    private static void WriteCertificate(string name)
    {
        using var key = RSA.Create(2048);
        using X509Certificate2 certificate = new CertificateRequest(
            "CN=keys", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText($"{name}.crt", certificate.ExportCertificatePem());
        File.WriteAllText($"{name}.key", key.ExportPkcs8PrivateKeyPem());
    }

    private static Type Compile(string source)
    {
        using var image = new MemoryStream();
        EmitResult result = CSharpCompilation.Create(
            "examples",
            [CSharpSyntaxTree.ParseText(source)],
            ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
                .Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary)).Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics
            .Where(one => one.Severity == DiagnosticSeverity.Error)
            .Select(one => $"{one}: {source.Split('\n')[one.Location.GetLineSpan().StartLinePosition.Line]}")));
        return Assembly.Load(image.ToArray()).GetType("Examples")!;
    }

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    [GeneratedRegex(@"127\.0\.0\.1:7400[\d.:,]*")]
    private static partial Regex Seeds();
}
