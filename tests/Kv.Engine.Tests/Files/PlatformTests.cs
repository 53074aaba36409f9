using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Engine.RocksDb;
using Kv.Os;
using OpenFlags = Kv.Os.OpenFlags;

namespace Kv.Engine.Tests.Files;

/// <summary>What can be checked of every system's part on any system.</summary>
public sealed class PlatformTests
{
    [Theory]
    [InlineData("ENOSPC", 28, 28, 112)]
    [InlineData("ENOSPC", 28, 28, 39)]
    [InlineData("EDQUOT", 122, 69, 1295)]
    [InlineData("EAGAIN", 11, 35, 33)]
    [InlineData("EEXIST", 17, 17, 183)]
    [InlineData("EPIPE", 32, 32, 232)]
    [InlineData("EIO", 5, 5, 1117)]
    [InlineData("EOPNOTSUPP", 95, 45, 50)]
    public void ErrorsThatDecide_HaveOneNameOnAllSystems(string name, int linux, int mac, int windows) => Assert.Equal(
        (name, name, name), (ErrorNames.OnLinux(linux), ErrorNames.OnMac(mac), ErrorNames.OnWindows(windows)));

    [Theory]
    [InlineData(OpenMode.Read, 0x8_0000, 0x8_0000, 0x100_0000)]
    [InlineData(OpenMode.CreateNew, 0x8_00C2, 0x8_00C2, 0x100_0A02)]
    [InlineData(OpenMode.OpenOrCreate, 0x8_0042, 0x8_0042, 0x100_0202)]
    [InlineData(OpenMode.Directory, 0x9_0000, 0x8_4000, 0x110_0000)]
    public void OpenFlags_AreThoseOfEachSystem(OpenMode mode, int x64, int arm64, int mac) => Assert.Equal(
        (x64, arm64, mac), (OpenFlags.LinuxX64.For(mode), OpenFlags.LinuxArm64.For(mode), OpenFlags.Mac.For(mode)));

    [Theory]
    [InlineData(@"C:\data", @"\\?\C:\data")]
    [InlineData(@"\\files\share\data", @"\\?\UNC\files\share\data")]
    [InlineData(@"\\?\C:\data", @"\\?\C:\data")]
    public void WindowsPaths_MayBeLong(string path, string expected) => Assert.Equal(expected, Win32.LongPath(path));

    [Theory]
    [InlineData(X509KeyStorageFlags.UserKeySet)]
    [InlineData(X509KeyStorageFlags.MachineKeySet)]
    [NeedsLinux("Wine cannot export keys")]
    public void WindowsKey_GoesToTheStoreThatWorks_AndIsDeletedAtTheExit(X509KeyStorageFlags working)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 own = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        var keys = new ImportedKeys((bytes, flags) =>
            flags == working ? X509CertificateLoader.LoadPkcs12(bytes, null) : throw new CryptographicException());

        X509Certificate2 imported = keys.Import(own);
        Assert.True(imported.HasPrivateKey);
        keys.DeleteAll();

        Assert.Equal(0, imported.Handle);
    }

    [Fact]
    public void WindowsReplacement_HasFlagsRootLengthAndATerminatedName() => Assert.Equal(
        "03000000" + "00000000" + "0000000000000000" + "04000000" + "61007065" + "0000",
        Convert.ToHexString(Win32.DescribeReplacement("a数")));

    [Theory]
    [InlineData("linux-musl-x64", true)]
    [InlineData("alpine.3.22-x64", true)]
    [InlineData("ubuntu.24.04-x64", false)]
    public void Musl_IsKnownByItsIdentifier(string identifier, bool isMusl) =>
        Assert.Equal(isMusl, ThisSystem.IsMusl(identifier));

    [Theory]
    [InlineData("IO error: No such file or directory: NewRandomAccessFile failed to Create/Open: 9.sst", true)]
    [InlineData("IO error: NewRandomAccessFile failed to Create/Open: C:\\e/000009.sst: Too many open files.", false)]
    [InlineData("IO error: ReadFile failed: C:\\e/000009.sst: Not enough memory.", false)]
    public void RocksDbErrorsOfWindows_AreToldFromDamage(string text, bool isDamage) =>
        Assert.Equal(isDamage, TableErrors.IsDamage(text));

    [Theory]
    [InlineData(1252, "Die Datei ist beschädigt.")]
    [InlineData(1251, "Ошибка в данных.")]
    [InlineData(932, "データ エラーです。")]
    public unsafe void WindowsMessage_InAnyCodePage_IsFoundInRocksDbsError(int codePage, string message)
    {
        byte[] ansi = CodePagesEncodingProvider.Instance.GetEncoding(codePage)!.GetBytes(message + "\r\n");
        byte[] error = [.. "IO error: ReadFile failed: C:\\Jürgen/000009.sst: "u8, .. ansi, 0];

        fixed (byte* text = error)
        {
            Assert.EndsWith($": {Win32.AsQuoted(ansi)} ", RocksDbError.Read(text), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("win-x64")]
    [InlineData("osx-x64")]
    [InlineData("osx-arm64")]
    [InlineData("linux-x64")]
    [InlineData("linux-arm64")]
    [InlineData("linux-musl-x64")]
    [InlineData("linux-musl-arm64")]
    [Sweep(QuickRows = 1)]
    public void RocksDbLibrary_OfEachPlatform_NamesEveryFunctionThatIsImported(string id)
    {
        var platform = new PlatformName(id);
        string package = typeof(PlatformTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .Single(static one => one.Key == "RocksDb").Value!;
        string path = Path.Combine(package, platform.RocksDbDirectory, platform.RocksDbFile);
        byte[] library = File.ReadAllBytes(path);
        string[] functions =
        [
            .. typeof(Native).GetMethods(BindingFlags.Static | BindingFlags.NonPublic)
                .SelectMany(static method => method.GetCustomAttributes<LibraryImportAttribute>())
                .Select(static one => one.EntryPoint!),
        ];

        Assert.True(platform.HasStore && functions.Length > 100);
        Assert.All(functions, function => Assert.True(
            library.AsSpan().IndexOf(Encoding.ASCII.GetBytes(function + "\0")) >= 0, function));
    }
}
