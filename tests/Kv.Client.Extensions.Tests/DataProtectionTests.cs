using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Extensions.Tests;

public sealed class DataProtectionTests : IAsyncDisposable
{
    private readonly KvFake _fake = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-keys");

    public async ValueTask DisposeAsync()
    {
        await _fake.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task InstancesInOtherDirectories_ShareOneKeyRing_UnlessTheirNamesDiffer()
    {
        using IHost first = await StartAsync();
        using IHost second = await StartAsync();
        using IHost other = await StartAsync(keys => keys.SetApplicationName("other"));

        string cookie = Protector(first).Protect("ann");

        Assert.Equal("ann", Protector(second).Unprotect(cookie));
        Assert.Throws<CryptographicException>(() => Protector(other).Unprotect(cookie));
        Assert.StartsWith("data-protection/key-", (await _fake.Client.ScanPrefixAsync("").SingleAsync()).KeyText);
    }

    [Fact]
    public async Task NewAndRevokedKeys_ReachAnInstanceThatHasCachedTheRing()
    {
        using IHost first = await StartAsync();
        using IHost second = await StartAsync();
        string old = Protector(second).Protect("ann");
        IKeyManager keys = first.Services.GetRequiredService<IKeyManager>();
        Guid oldKey = Assert.Single(keys.GetAllKeys()).KeyId;

        IKey next = keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
        await Wait.UntilAsync(() => new Guid(Protector(second).Protect([]).AsSpan(4, 16)) == next.KeyId);
        keys.RevokeKey(oldKey);

        await Wait.UntilAsync(() => Record.Exception(() => Protector(second).Unprotect(old)) is CryptographicException);
        Assert.True(((IDeletableKeyManager)keys).DeleteKeys(key => key.IsRevoked));
        Assert.Equal(next.KeyId, Assert.Single(keys.GetAllKeys()).KeyId);
    }

    [Fact]
    [Sweep]
    public async Task KeysThatACertificateProtects_AreOfNoUseWithoutIt()
    {
        using var rsa = RSA.Create(2048);
        using X509Certificate2 certificate = new CertificateRequest(
            "CN=keys", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using IHost first = await StartAsync(keys => keys.ProtectKeysWithCertificate(certificate));
        using IHost second = await StartAsync(keys => keys.ProtectKeysWithCertificate(certificate));
        string cookie = Protector(first).Protect("ann");
        string stored = (await _fake.Client.ScanPrefixAsync("").SingleAsync()).ValueText;
        using IHost reader = await StartAsync(keys => keys.DisableAutomaticKeyGeneration());

        Assert.Equal("ann", Protector(second).Unprotect(cookie));
        Assert.DoesNotContain("masterKey", stored);
        Assert.ThrowsAny<CryptographicException>(() => Protector(reader).Unprotect(cookie));
    }

    [Fact]
    public async Task ForeignValueBelowThePrefix_IsNamed()
    {
        await _fake.Client.PutAsync("data-protection/note", "hello");
        using IHost host = await StartAsync();

        CryptographicException error = Assert.Throws<CryptographicException>(() => Protector(host).Protect("ann"));

        Assert.Contains("the key data-protection/note is below the prefix", error.ToString());
    }

    private static IDataProtector Protector(IHost host) => host.Services.GetDataProtector("cookies");

    private async Task<IHost> StartAsync(Action<IDataProtectionBuilder>? configure = null)
    {
        string root = _folder.CreateSubdirectory($"{Guid.NewGuid()}").FullName;
        HostApplicationBuilder builder =
            Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", ContentRootPath = root });
        builder.Services.AddSingleton<IKvClient>(_fake.Client);
        IDataProtectionBuilder keys = builder.Services.AddDataProtection();
        configure?.Invoke(keys);
        keys.PersistKeysToKvStore();
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
