using System.IO.Compression;
using System.Reflection;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Kv.Client;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Generated updates of documents run through the released packages, and through today's client.</summary>
[Long]
public sealed partial class JsonUpdateTests(ITestOutputHelper output)
{
    private const int UpdateCount = 2_000;

    private static readonly JsonSerializerOptions Web = JsonSerializerOptions.Web;

    private static readonly JsonSerializerOptions[] Styles =
    [
        Web, JsonSerializerOptions.Default, new(Web) { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower },
        new(Web) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault },
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Release.Judges), MemberType = typeof(Release))]
    public async Task Update_SucceedsWhereTheReleaseDoes_AndReadsBackAsReturned(string version)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient kv = await cluster.ConnectAsync();
        await using IAsyncDisposable released = ConnectReleased(version, cluster);
        (int failed, int withUnknown) = (0, 0);
        ulong first = TestVariables.Seed();
        for (ulong seed = first; seed < first + UpdateCount; seed++)
        {
            var shapes = new JsonShapes(seed);
            Type type = shapes.NextType(depth: (int)(seed % 4));
            JsonNode document = JsonSerializer.SerializeToNode(shapes.NextValue(type), Styles[seed / 4 % 4])!;
            shapes.AddUnknownFields(document);
            var update = new Update(seed, type, document.ToJsonString(), Styles[seed / 16 % 4]);

            string? earlier = null;
            Exception? error = await Record.ExceptionAsync(async () => earlier = await update.RunAsync(kv, released));
            string today = await update.RunAsync(kv, kv);

            string story = $"seed {seed}: {update.Stored}\n{version}: {earlier ?? error!.Message}\ntoday: {today}";
            Assert.True(error is null or JsonException, $"{story}\n{error}");
            Assert.True(update.Returned == await update.ReadAsync(kv), $"{story}\nreturned: {update.Returned}");
            Assert.True(UnknownIn(earlier).IsSubsetOf(UnknownIn(today)), story);
            failed += error is null ? 0 : 1;
            withUnknown += Math.Sign(UnknownIn(today).Count);
        }

        output.WriteLine($"{version} failed {failed} of {UpdateCount}; today {withUnknown} kept unknown fields");
        Assert.InRange(withUnknown, UpdateCount / 4, UpdateCount);
        Assert.InRange(failed, 0, UpdateCount / 2);
    }

    private static HashSet<string> UnknownIn(string? json) =>
        [.. Unknown().Matches(json ?? "").Select(one => one.Value)];

    private static IAsyncDisposable ConnectReleased(string version, TestCluster cluster)
    {
        var context = new AssemblyLoadContext(version);
        using ZipArchive package =
            ZipFile.OpenRead($"{ReleasedTests.Folder}/{version}/packages/KvStore.Client.{version}.nupkg");
        foreach (ZipArchiveEntry entry in package.Entries.Where(one => Path.GetExtension(one.Name) == ".dll"))
        {
            using Stream packed = entry.Open();
            using var image = new MemoryStream();
            packed.CopyTo(image);
            image.Position = 0;
            context.LoadFromStream(image);
        }

        Assembly client = context.Assemblies.Single(one => one.GetName().Name == "Kv.Client");
        dynamic options = Activator.CreateInstance(client.GetType(typeof(KvClientOptions).FullName!)!)!;
        options.Seeds = cluster.Seeds;
        options.OperationTimeout = TimeSpan.FromMinutes(2);
        return Activator.CreateInstance(client.GetType(typeof(KvClient).FullName!)!, options);
    }

    [GeneratedRegex("unknown[0-9a-f]{16}")]
    private static partial Regex Unknown();

    /// <summary>The type cannot set it, so it reads back as 0.</summary>
    [GeneratedRegex(@"""stamp"":\d+")]
    private static partial Regex Stamp();

    private sealed record Update(ulong Seed, Type Type, string Stored, JsonSerializerOptions Options)
    {
        public string? Returned { get; private set; }

        /// <summary>Returns the document afterwards.</summary>
        public async Task<string> RunAsync(KvClient kv, object client)
        {
            await kv.PutAsync("k", Stored, Token);
            MethodInfo change = typeof(Update).GetMethod(nameof(Change))!.MakeGenericMethod(Type);
            Delegate function = change.CreateDelegate(typeof(Func<,>).MakeGenericType(Type, Type), this);
            await CallAsync(client, nameof(KvJsonExtensions.UpdateJsonAsync), function, Options, Token);
            return (await kv.GetTextAsync("k", Token))!;
        }

        public async Task<string> ReadAsync(KvClient kv) =>
            TextOf(await CallAsync(kv, nameof(KvJsonExtensions.GetJsonAsync), Options, Token));

        public T Change<T>(T value)
        {
            var shapes = new JsonShapes(~Seed);
            for (ulong count = Seed % 3; count > 0; count--)
            {
                shapes.Change(value);
            }

            Returned = TextOf(value);
            return value;
        }

        private static string TextOf(object? value) => Stamp().Replace(JsonSerializer.Serialize(value, Web), "");

        private async Task<object?> CallAsync(object client, string name, params object[] rest)
        {
            object[] arguments = [client, "k", .. rest];
            MethodInfo method = client.GetType().Assembly.GetType(typeof(KvJsonExtensions).FullName!)!.GetMethods()
                .Where(one => one.Name == name && one.GetParameters().Length == arguments.Length)
                .Select(one => one.MakeGenericMethod(Type))
                .Single(one => one.GetParameters().All(p => p.ParameterType.IsInstanceOfType(arguments[p.Position])));
            var call = (Task)method.ReturnType.GetMethod("AsTask")!.Invoke(method.Invoke(null, arguments), null)!;
            await call;
            return call.GetType().GetProperty("Result")!.GetValue(call);
        }
    }
}
