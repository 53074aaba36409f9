using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Os;

/// <summary>
/// Private keys that Windows keeps in files for its TLS. A file is deleted when its certificate is disposed or
/// collected, and .NET does neither at the exit.
/// </summary>
/// <param name="load">Imports PKCS #12.</param>
internal sealed class ImportedKeys(Func<byte[], X509KeyStorageFlags, X509Certificate2> load)
{
    private readonly ConditionalWeakTable<X509Certificate2, object?> _certificates = [];

    /// <summary>The keys of this process, which are deleted when it exits.</summary>
    public static ImportedKeys OfProcess { get; } = CreateForProcess();

    /// <exception cref="CryptographicException">Neither the user's nor the machine's key store takes it.</exception>
    public X509Certificate2 Import(X509Certificate2 certificate)
    {
        byte[] container = certificate.Export(X509ContentType.Pkcs12);
        X509Certificate2 imported;
        try
        {
            imported = load(container, X509KeyStorageFlags.UserKeySet);
        }
        catch (CryptographicException)
        {
            // The account has no profile, as in some application pools of IIS.
            imported = load(container, X509KeyStorageFlags.MachineKeySet);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(container);
        }

        _certificates.Add(imported, null);
        return imported;
    }

    public void DeleteAll()
    {
        foreach ((X509Certificate2 certificate, _) in _certificates)
        {
            certificate.Dispose();
        }
    }

    private static ImportedKeys CreateForProcess()
    {
        var keys = new ImportedKeys(static (bytes, flags) => X509CertificateLoader.LoadPkcs12(bytes, null, flags));
        AppDomain.CurrentDomain.ProcessExit += (_, _) => keys.DeleteAll();
        return keys;
    }
}
