using System.Text;
using Kv.Server.Options;

namespace Kv.Server.Tests;

/// <summary>A configuration is read in whatever way an editor saved it.</summary>
public sealed class ConfigFileTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void Read_SavedWithAByteOrderMark_GivesItsSettings(string encoding)
    {
        File.WriteAllText(
            _path, "{\r\n  // where it listens\r\n  \"listen\": { \"client\": \"127.0.0.1:7400\" }\r\n}\r\n",
            Encoding.GetEncoding(encoding));

        (string key, IReadOnlyList<string> values) = Assert.Single(ConfigFile.Read(_path));
        Assert.Equal(("listen.client", "127.0.0.1:7400"), (key, Assert.Single(values)));
    }

    [Fact]
    public void Read_SavedAsLatin1_NamesTheFileAndTheLine()
    {
        File.WriteAllText(_path, "{\n\"data\": \"Zürich\" }", Encoding.Latin1);

        Assert.EndsWith(
            $"{_path} {Kv.Base.StrictText.Invalid} (line 2)",
            Assert.Throws<StartException>(() => ConfigFile.Read(_path)).Message);
    }
}
