namespace Kv.Client.Tests;

public sealed class TupleTests
{
    [Fact]
    public void Range_HasOnlyLongerTuples_AndNoLongerString()
    {
        KvRange range = KvTuple.Range("a");

        Assert.True(range.Contains(KvTuple.Pack("a", null)) && range.Contains(KvTuple.Pack("a", Guid.AllBitsSet)));
        Assert.False(range.Contains(KvTuple.Pack("a")) || range.Contains(KvTuple.Pack("a\0b")));
    }

    [Fact]
    public void Unpack_ReadsTheLargestIntegerOfFoundationDbForPython()
    {
        Assert.Equal([ulong.MaxValue, 0L], KvTuple.Unpack(Convert.FromHexString("1d08ffffffffffffffff14")));
        Assert.Throws<FormatException>(() => KvTuple.Unpack(Convert.FromHexString("1d09ffffffffffffffffff")));
    }

    [Fact]
    public void Pack_TakesEveryIntegerAlike_AndOneNull()
    {
        Assert.Equal(KvTuple.Pack(7L, 7L, 7L, -7L), KvTuple.Pack((byte)7, 7u, 7UL, (short)-7));
        Assert.Equal([0], KvTuple.Pack(null));
        Assert.Equal([1, 7, 0, 1, 7, 0], KvTuple.Pack(new Memory<byte>([7]), (KvBytes)new byte[] { 7 }));
        Assert.Equal("21fff8000000000000", Convert.ToHexStringLower(KvTuple.Pack(double.NaN)));
        Assert.Contains("value 1 of the tuple is a Single", Assert.Throws<ArgumentException>(
            () => KvTuple.Pack("a", 1.5f)).Message);
    }

    [Theory]
    [InlineData("0261", "byte 0 is truncated")]
    [InlineData("141601", "byte 1 is truncated")]
    [InlineData("02ff00", "not valid UTF-8")]
    [InlineData("0c0000000000000000", "below -2^63")]
    [InlineData("05", "type code 0x05")]
    public void Unpack_OfOtherBytes_SaysWhy(string hex, string why) =>
        Assert.Contains(why, Assert.Throws<FormatException>(() => KvTuple.Unpack(Convert.FromHexString(hex))).Message);
}
