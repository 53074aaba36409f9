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
    public void Read_SavedAsLatin1_NamesTheEncoding_UnlessOnlyACommentDiffers()
    {
        File.WriteAllText(_path, "{ // Zürich\n\"data\": \"d\" }", Encoding.Latin1);
        Assert.Single(ConfigFile.Read(_path));

        File.WriteAllText(_path, "{\n\"data\": \"Zürich\" }", Encoding.Latin1);
        Assert.Contains(
            "not in UTF-8 or UTF-16 (line 2)", Assert.Throws<StartException>(() => ConfigFile.Read(_path)).Message);
    }

    [Fact]
    public void Read_WhatIsNoText_IsRefusedByName()
    {
        File.WriteAllBytes(_path, [0x50, 0x4b, 3, 4, 0, 0]);

        string message = Assert.Throws<StartException>(() => ConfigFile.Read(_path)).Message;
        Assert.Contains(_path, message, StringComparison.Ordinal);
        Assert.Contains("ZIP archive", message, StringComparison.Ordinal);
    }
}
