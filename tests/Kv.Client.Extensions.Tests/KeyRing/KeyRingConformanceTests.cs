using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.KeyRing;

/// <summary>
/// Each test runs on the cluster and on ASP.NET Core's file system repository. A running instance on the cluster has to
/// behave like one on the file system that was restarted after the change.
/// </summary>
public sealed class KeyRingConformanceTests : IAsyncDisposable
{
    private const int KeysMax = 8;

    private readonly KvFake _fake = new(options => options.Clock = new FakeTimeProvider());
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-keys");
    private readonly List<KeyRingInstance> _instances = [];
    private readonly List<KeyRingInstance> _watching = [];

    public enum Repository
    {
        FileSystem,
        Cluster,
    }

    public static TheoryData<Repository> Repositories => [Repository.FileSystem, Repository.Cluster];

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public async ValueTask DisposeAsync()
    {
        _instances.ForEach(instance => instance.Dispose());
        await _fake.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public async Task QuietInstance_AfterARevocation_RejectsTheFirstOldCookie_AndIssuesValidOnes(Repository repository)
    {
        KeyRingInstance tool = New(repository);
        string? stolen = tool.TryIssue();
        Func<Task<KeyRingInstance>> reader = await StartAsync(repository);
        Func<Task<KeyRingInstance>> writer = await StartAsync(repository);
        Assert.True(tool.Accepts(stolen));

        tool.Keys.RevokeAllKeys(Now);

        Assert.False((await reader()).Accepts(stolen));
        string? fresh = (await writer()).TryIssue();
        Assert.True((await reader()).Accepts(fresh));
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public async Task WithoutKeyGeneration_ARevocationStopsAllCookies_UntilAKeyIsCreated(Repository repository)
    {
        KeyRingInstance tool = New(repository);
        string? stolen = tool.TryIssue();
        Func<Task<KeyRingInstance>> web = await StartAsync(repository, keys => keys.DisableAutomaticKeyGeneration());
        Assert.True((await web()).Accepts(stolen));

        tool.Keys.RevokeAllKeys(Now);

        Assert.False((await web()).Accepts(stolen));
        Assert.Null((await web()).TryIssue());
        tool.Keys.CreateNewKey(Now, Now.AddDays(90));
        Assert.True(New(repository).Accepts((await web()).TryIssue()));
        Assert.False((await web()).Accepts(stolen));
        Assert.Equal(2, tool.Keys.GetAllKeys().Count);
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public async Task InstancesWithDifferentCertificates_GenerateOneKeyEach(Repository repository)
    {
        using X509Certificate2 old = NewCertificate("old");
        using X509Certificate2 next = NewCertificate("next");
        KeyRingInstance first = New(repository, keys => keys.ProtectKeysWithCertificate(old));
        KeyRingInstance second = New(repository, keys => keys.ProtectKeysWithCertificate(next));

        await StartAsync(repository, first);
        await StartAsync(repository, second);

        for (int round = 0; round < 3; round++)
        {
            Assert.True(first.Accepts(first.TryIssue()));
            Assert.True(second.Accepts(second.TryIssue()));
            await SettleAsync();
        }

        Assert.Equal(2, first.Keys.GetAllKeys().Count);
        Assert.False(first.Accepts(second.TryIssue()));
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public async Task KeyFromAClockThatIsAhead_IsAccepted_AndItsRevocationCausesNoSeriesOfKeys(Repository repository)
    {
        Func<Task<KeyRingInstance>> web = await StartAsync(repository);
        KeyRingInstance tool = New(repository);
        IKey early = tool.Keys.CreateNewKey(Now.AddMinutes(4), Now.AddDays(90));
        string? stolen = tool.TryIssue();
        Assert.True((await web()).Accepts(stolen));

        tool.Keys.RevokeKey(early.KeyId);

        KeyRingInstance after = await web();
        Assert.False(after.Accepts(stolen));
        Assert.True(after.Accepts(after.TryIssue()));
        Assert.Equal(3, tool.Keys.GetAllKeys().Count);
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public async Task RevocationFromAClockThatIsAhead_RejectsOldCookies_AndCausesNoSeriesOfKeys(Repository repository)
    {
        KeyRingInstance tool = New(repository);
        string? stolen = tool.TryIssue();
        Func<Task<KeyRingInstance>> web = await StartAsync(repository);

        tool.Keys.RevokeAllKeys(Now.AddHours(1));

        KeyRingInstance after = await web();
        Assert.False(after.Accepts(stolen));
        Assert.False(after.Accepts(after.TryIssue()));

        // The file system repository stores keys that are revoked from the start.
        Assert.InRange(tool.Keys.GetAllKeys().Count, 1, repository == Repository.Cluster ? 1 : KeysMax);
    }

    [Theory]
    [MemberData(nameof(Repositories))]
    public void InstanceThatHasJustStarted_FindsAnUnknownKey_WithoutTheWatch(Repository repository)
    {
        KeyRingInstance first = New(repository);
        Assert.NotNull(first.TryIssue());
        KeyRingInstance second = New(repository);
        second.Keys.CreateNewKey(Now, Now.AddDays(90));

        Assert.True(first.Accepts(second.TryIssue()));
    }

    private static X509Certificate2 NewCertificate(string name)
    {
        using var rsa = RSA.Create(2048);
        return new CertificateRequest($"CN={name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(Now.AddDays(-1), Now.AddDays(1));
    }

    /// <summary>Its host is not started, like that of a command-line tool.</summary>
    private KeyRingInstance New(Repository repository, Action<IDataProtectionBuilder>? configure = null)
    {
        _instances.Add(repository == Repository.Cluster ? new(_fake.Client, configure) : new(_directory, configure));
        return _instances[^1];
    }

    /// <summary>Starts an instance. The result returns it once it knows of all changes.</summary>
    private async Task<Func<Task<KeyRingInstance>>> StartAsync(
        Repository repository, Action<IDataProtectionBuilder>? configure = null)
    {
        KeyRingInstance instance = New(repository, configure);
        await StartAsync(repository, instance);
        return async () =>
        {
            await SettleAsync();
            return repository == Repository.Cluster ? instance : New(repository, configure);
        };
    }

    private async Task StartAsync(Repository repository, KeyRingInstance instance)
    {
        await instance.StartAsync();
        if (repository == Repository.Cluster)
        {
            _watching.Add(instance);
            await SettleAsync();
        }
    }

    /// <summary>Waits until every watch has handled every stored key, and has stored no other in response.</summary>
    private Task SettleAsync() => Wait.UntilAsync(async () =>
    {
        string[][] handled = [.. _watching.Select(instance => instance.HandledKeys)];
        List<string> stored = await _fake.Client.ScanPrefixAsync("").Select(row => row.KeyText).ToListAsync();
        Assert.InRange(stored.Count, 0, KeysMax);
        return handled.All(keys => stored.All(keys.Contains)) ? null : "a watch is behind";
    });
}
