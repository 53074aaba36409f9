// Owns the folder in which certificates are made: NAME.crt beside NAME.key, which its user alone may read.
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Os;
using Kv.Rpc.Tls;

namespace Kv.Ctl.Certificates;

internal sealed class CertificateFolder(string path)
{
    public const string AuthorityName = "ca";

    public string CertificatePath(string name) => Path.Combine(path, name + ".crt");

    public string KeyPath(string name) => Path.Combine(path, name + ".key");

    public X509Certificate2 LoadAuthority()
    {
        string certificate = CertificatePath(AuthorityName);
        string key = KeyPath(AuthorityName);
        if (!File.Exists(certificate) || !File.Exists(key))
        {
            throw CtlException.Failure(
                $"{path} holds no CA ({AuthorityName}.crt and {AuthorityName}.key): create one with 'kvctl cert ca "
                    + $"--dir {path}'");
        }

        try
        {
            return new CertificateFiles(new CertificatePaths(null, certificate, key), TimeProvider.System).Certificate!;
        }
        catch (InvalidDataException e)
        {
            throw CtlException.Failure(e.Message, e);
        }
    }

    /// <summary>Writes both files, each whole or not at all. The key comes first: alone it changes nothing.</summary>
    public void Save(string name, X509Certificate2 certificate, bool overwrite)
    {
        string taken = File.Exists(KeyPath(name)) ? KeyPath(name) : CertificatePath(name);
        if (!overwrite && File.Exists(taken))
        {
            throw CtlException.Failure($"{taken} exists already: choose another name, or add --overwrite");
        }

        Directory.CreateDirectory(path);
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        Write(KeyPath(name), key.ExportPkcs8PrivateKeyPem(), isSecret: true);
        Write(CertificatePath(name), certificate.ExportCertificatePem(), isSecret: false);
    }

    private static void Write(string target, string text, bool isSecret)
    {
        string half = target + ".new";
        File.Delete(half);
        FileStream file = isSecret
            ? ThisSystem.Files.OpenPrivate(half, FileMode.CreateNew)
            : new FileStream(half, FileMode.CreateNew, FileAccess.Write);
        using (var writer = new StreamWriter(file))
        {
            writer.Write(text);
            writer.Write('\n');
        }

        if (!isSecret)
        {
            ThisSystem.Files.LetAllRead(half);
        }

        ThisSystem.Files.Replace(half, target);
    }
}
