using System.Text;

namespace Kv.Base.Tests;

public sealed class StrictTextTests
{
    private const string Text = "grüße 🙂\r\nsecond\n";

    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\ufeff")]
    [InlineData("utf-16", "\ufeff")]
    [InlineData("utf-16BE", "\ufeff")]
    public void Text_IsReadWithoutItsMark(string encoding, string mark) =>
        Assert.Equal(Text, Read(Encoding.GetEncoding(encoding).GetBytes(mark + Text)));

    /// <summary>After each mark, <see cref="StreamReader"/> would replace these bytes.</summary>
    [Theory]
    [InlineData("610A67FC6E")]
    [InlineData("EFBBBF610A67FC6E")]
    [InlineData("FFFE61000A0000D86100")]
    [InlineData("FEFF0061000AD8000061")]
    [InlineData("FFFE61000A0061")]
    public void InvalidBytes_AreRejectedByTheirLine_AndNotQuoted(string hex)
    {
        InvalidDataException error = Assert.Throws<InvalidDataException>(() => Read(Convert.FromHexString(hex)));

        Assert.Equal($"{StrictText.Invalid} (line 2)", error.Message);
        Assert.Null(error.InnerException);
    }

    [Theory]
    [InlineData("utf-16", "")]
    [InlineData("utf-16BE", "")]
    [InlineData("utf-32", "\ufeff")]
    public void WideText_ThatWouldDecode_IsRejected(string encoding, string mark) => Assert.Contains(
        "NUL",
        Assert.Throws<InvalidDataException>(() => Read(Encoding.GetEncoding(encoding).GetBytes(mark + "a"))).Message);

    [Fact]
    public void LongText_IsRejectedBeforeItsEnd()
    {
        using var input = new MemoryStream(new byte[1_000_000]);

        Assert.Throws<InvalidDataException>(() => StrictText.Read(input, bytesMax: 100));
        Assert.InRange(input.Position, 101, 10_000);
        Assert.Equal(100, Read(Encoding.UTF8.GetBytes(new string('x', 100))).Length);
        Assert.Throws<InvalidDataException>(() => Read(Encoding.UTF8.GetBytes(new string('x', 101))));
    }

    [Fact]
    public void Lines_EndInAnyWay() => Assert.Equal(["a", "", "b", "c", "d"], StrictText.Lines("a\r\n\r\nb\rc\nd"));

    private static string Read(byte[] bytes) => StrictText.Read(new MemoryStream(bytes), bytesMax: 100);
}
