using System.Text;
using Kv.Ctl.Access;

namespace Kv.Ctl.Tests;

public sealed class PolicyEncodingTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData("""{"roles": {"shop": {"grants": [{"right": "read", "prefix": "Zürich/"}]}}, "users": {}}""")]
    [InlineData("""{"roles": {}, "users": {"jürg": {}}}""")]
    public void Policy_SavedAsLatin1_IsRejectedWithItsEncoding(string policy)
    {
        File.WriteAllText(_path, "\n" + policy, Encoding.Latin1);

        CtlException error = Assert.Throws<CtlException>(() => PolicyFile.Read(_path, _ => { }));

        Assert.Contains($"{_path} {Kv.Base.StrictText.Invalid} (line 2)", error.Message);
    }
}
