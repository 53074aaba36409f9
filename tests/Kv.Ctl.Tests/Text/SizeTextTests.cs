using Kv.Ctl.Text;

namespace Kv.Ctl.Tests.Text;

public sealed class SizeTextTests
{
    [Theory]
    [InlineData("1", 1)]
    [InlineData("512B", 512)]
    [InlineData("900KB", 900_000)]
    [InlineData(" 500 mib ", 500L << 20)]
    [InlineData("1.5GiB", 3L << 29)]
    [InlineData("2TB", 2_000_000_000_000)]
    [InlineData("8191PiB", 8_191L << 50)]
    public void Parse_Size_IsUnderstood(string text, long bytes) => Assert.Equal(bytes, SizeText.Parse(text));

    [Theory]
    [InlineData("")]
    [InlineData("0")]
    [InlineData("0.1")]
    [InlineData("-1GiB")]
    [InlineData("1,5GiB")]
    [InlineData("500.000")]
    [InlineData("10G")]
    [InlineData("1e3")]
    [InlineData("8192PiB")]
    public void Parse_NoSize_NamesTheTextAndAnExample(string text) => Assert.StartsWith(
        $"'{text}' is no size from 1 byte to 8 EiB",
        Assert.Throws<FormatException>(() => SizeText.Parse(text)).Message);
}
