using System.Text;
using Kv.Protocol.Access;
using Kv.Server.Options;

namespace Kv.Server.Tests;

public sealed class FoundersTests : IDisposable
{
    private const string Token = "0123456789abcdef0123456789abcdef";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("cluster.founders=", "an odd number")]
    [InlineData("cluster.founders=a:1,b:1", "an odd number")]
    [InlineData("cluster.founders=a:1,b:1,A:1", "different addresses")]
    [InlineData("cluster.founders=127.0.0.1:7400", "is a client address")]
    [InlineData("cluster.founders=a:1 engine=memory", "takes no cluster.founders")]
    [InlineData("cluster.adminTokenFile=t cluster.founding=wait", "cluster init --admin")]
    [InlineData(
        "cluster.founders=a:1 cluster.adminTokenFile=t listen.peer=10.0.0.1:1 listen.allowPlaintext=true", "TLS")]
    public void WrongSettings_AreRejected(string settings, string cause) =>
        Assert.Contains(cause, Assert.Throws<StartException>(() => Read(settings.Split(' '))).Message);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void TokenFile_FromWindows_IsRead(string encoding)
    {
        File.WriteAllText(_file, Token + "\r\n", Encoding.GetEncoding(encoding));

        Assert.Equal(Tokens.Hash(Token), Founders.RequestOf(WithToken()).AdminTokenSha256);
    }

    [Theory]
    [InlineData("secret", "32 to 256")]
    [InlineData(Token + "\n" + Token, "without spaces")]
    [InlineData(Tokens.StorePrefix + Token, "a store token")]
    public void WrongToken_IsRejected_AndNotShown(string text, string cause)
    {
        File.WriteAllText(_file, text);

        string message = Assert.Throws<StartException>(() => Founders.RequestOf(WithToken())).Message;

        Assert.Contains(cause, message);
        Assert.DoesNotContain(text, message);
    }

    private static ServerOptions Read(params string[] settings) => OptionsReader.Read(
        CommandLine.Parse([.. settings.Select(one => $"--set={one}")]), new System.Collections.Hashtable());

    private ServerOptions WithToken() => Read("cluster.founders=a:1", $"cluster.adminTokenFile={_file}");
}
