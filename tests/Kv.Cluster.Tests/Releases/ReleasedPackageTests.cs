using System.IO.Compression;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Runtime.Loader;
using System.Xml.Linq;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Releases;

/// <summary>
/// The companion packages of 0.5.0 and earlier accept any later client, and use its internals. So they have to run on
/// today's client. Later companions accept only their own.
/// </summary>
[Long]
public sealed class ReleasedPackageTests : IDisposable
{
    /// <summary>The assemblies of the package KvStore.Client.</summary>
    private static readonly string[] ClientAssemblies = ["Kv.Base", "Kv.Client", "Kv.Os", "Kv.Protocol", "Kv.Rpc"];

    private string? _mixed;

    public void Dispose()
    {
        if (_mixed is not null)
        {
            Directory.Delete(_mixed, recursive: true);
        }
    }

    [Theory]
    [MemberData(nameof(Release.Judges), MemberType = typeof(Release))]
    public async Task Packages_KeepTheBinarySurface_AndNameTheirExactClient(string version)
    {
        using var feed = new TemporaryFolder();
        var start = OwnSession.Of("sh", ["-c", $"{Packing.Command} --portable --built '{feed.Path}'"]);
        start.Environment["KvBaselineFolder"] = PackagesOf(version);
        start.Environment["KvBaselineVersion"] = version;
        Assert.True(File.Exists($"{PackagesOf(version)}/KvStore.Client.{version}.nupkg"), "run eng/released-tests.sh");

        (int exitCode, string output) = await OwnProcess.RunAsync(start);

        Assert.True(exitCode == 0, output);
        string current = typeof(Client.KvClient).Assembly.GetName().Version!.ToString(fieldCount: 3);
        Assert.Equal(
            Enumerable.Repeat($"[{current}]", 6), Directory.GetFiles(feed.Path).SelectMany(ClientVersionsOf));
    }

    [Theory]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    public void Companions_OnTodaysClient_FindAllThatTheyCall(string version)
    {
        string folder = Mix(version, "Kv.Client.Extensions.Tests");
        var context = new FolderContext(folder);
        string[] companions =
        [
            "Kv.Client.Admin", "Kv.Client.AspNetCore", "Kv.Client.Extensions", "Kv.Client.Testing", "Kv.Embedded",
            "Kv.Engine", "Kv.Placement", "Kv.Raft", "Kv.Store", "kvserver",
        ];

        IEnumerable<Assembly> loaded = companions.Select(name => context.LoadFromAssemblyName(new AssemblyName(name)));
        string[] missing = [.. loaded.SelectMany(MissingReferencesOf).Distinct()];

        Assert.True(missing.Length == 0, string.Join('\n', missing));
    }

    [Theory]
    [InlineData("0.4.0", "Kv.Client.Extensions.Tests")]
    [InlineData("0.5.0", "Kv.Client.Extensions.Tests")]
    [InlineData("0.5.0", "Kv.Orleans.Tests")]
    public Task Companions_OnTodaysClient_PassTheirOwnTests(string version, string project) =>
        ReleasedTests.RequirePassAsync($"{version}-binary", Path.Combine(Mix(version, project), project));

    private static string PackagesOf(string version) => $"{ReleasedTests.Folder}/{version}/packages";

    private static string[] ClientVersionsOf(string package)
    {
        using ZipArchive archive = ZipFile.OpenRead(package);
        using Stream nuspec = archive.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open();
        return
        [
            .. XDocument.Load(nuspec).Descendants().Where(one => (string?)one.Attribute("id") == "KvStore.Client")
                .Select(one => one.Attribute("version")!.Value),
        ];
    }

    /// <summary>Copies a release's built tests beside themselves, and upgrades the client there.</summary>
    private string Mix(string version, string project)
    {
        string sources = $"{ReleasedTests.Folder}/sources/{version}";
        string built = $"{sources}/tests/{project}/bin/Release/net10.0";

        // All clones on the machine share the sources.
        _mixed = $"{sources}/tests/{project}/bin/{Guid.NewGuid():N}";
        string mixed = $"{_mixed}/net10.0";
        foreach (string file in Directory.GetFiles(built, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(mixed, Path.GetRelativePath(built, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
        }

        // Without this list the program loads whatever is in its directory, also an assembly that the release lacked.
        if (!ClientAssemblies.All(name => File.Exists($"{built}/{name}.dll")))
        {
            File.Delete($"{mixed}/{project}.deps.json");
            string rocksDb = Directory.GetFiles(built, "librocksdb.so", SearchOption.AllDirectories)[0];
            File.Copy(rocksDb, $"{mixed}/librocksdb.so", overwrite: true);
        }

        File.Copy($"{sources}/src/Kv.Embedded/bin/Release/net10.0/Kv.Embedded.dll", $"{mixed}/Kv.Embedded.dll", true);
        foreach (string name in ClientAssemblies)
        {
            File.Copy($"{AppContext.BaseDirectory}/{name}.dll", $"{mixed}/{name}.dll", overwrite: true);
        }

        return mixed;
    }

    private static List<string> MissingReferencesOf(Assembly assembly)
    {
        // This fails for a type that lacks a new member of an interface.
        Assert.NotEmpty(assembly.GetTypes());

        using var image = new PEReader(File.OpenRead(assembly.Location));
        MetadataReader metadata = image.GetMetadataReader();
        List<string> missing = [];
        IEnumerable<EntityHandle> references = metadata.TypeReferences.Select(type => (EntityHandle)type)
            .Concat(metadata.MemberReferences
                .Where(one => metadata.GetMemberReference(one).Parent.Kind == HandleKind.TypeReference)
                .Select(one => (EntityHandle)one));
        foreach (EntityHandle reference in references)
        {
            if (Record.Exception(() => assembly.ManifestModule.ResolveMember(MetadataTokens.GetToken(reference)))
                is { } error)
            {
                missing.Add($"{assembly.GetName().Name}: {error.Message}");
            }
        }

        return missing;
    }

    private sealed class FolderContext(string folder) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName name) =>
            File.Exists($"{folder}/{name.Name}.dll") ? LoadFromAssemblyPath($"{folder}/{name.Name}.dll") : null;
    }
}
