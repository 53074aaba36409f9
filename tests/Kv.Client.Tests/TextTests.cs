namespace Kv.Client.Tests;

/// <summary>Text becomes a key only when no other text becomes the same one.</summary>
public sealed class TextTests
{
    private const string Half = "a\ud800";
    private const string? NoText = null;

    [Fact]
    public async Task HalfASurrogatePair_IsRefused()
    {
        await using var client = new KvClient("127.0.0.1:1");
        KvExpectation absent = KvExpectation.Absent;

        Refuses("text", () => client.GetAsync(Half));
        Refuses("text", () => client.PutAsync(Half, "v"));
        Refuses("text", () => client.PutAsync("k", Half));
        Refuses("text", () => client.DeleteAsync(Half));
        Refuses("text", () => client.MultiGetAsync(["k", Half]));
        Refuses("text", () => client.CompareAndPutAsync("k", absent, Half));
        Refuses("text", () => client.DeleteRangeAsync(Half, ""));
        Refuses("text", () => client.DeleteRangeAsync("", Half));
        Refuses("text", () => client.NextSequenceAsync(Half));
        Refuses("text", () => KvExpectation.Value(Half));
        Refuses("prefix", () => ScanOptions.ForPrefix(Half));
        Refuses("text", () => new ScanOptions { Prefix = Half });
        Refuses("text", () => new WriteBatch().Put(Half, "v"));
        Refuses("text", () => new WriteBatch().Put("k", Half));
        Refuses("text", () => new WriteBatch().Delete(Half));
        Refuses("text", () => new WriteBatch().PutIfAbsent(Half, "v"));
        Refuses("text", () => new WriteBatch().CompareAndPut("k", absent, Half));
        Refuses("text", () => new WriteBatch().CompareAndDelete(Half, absent));
    }

    [Fact]
    public void Message_SaysWhere()
    {
        var error = Assert.Throws<KvInvalidRequestException>(() => new WriteBatch().Put("ab\udc01c", "v"));

        Assert.Equal(
            "text: the text is not valid UTF-16: half a surrogate pair (U+DC01) at index 2; pass bytes to store binary "
                + "data",
            error.Message);
    }

    [Fact]
    public async Task Null_IsNamedAsTheCallerKnowsIt()
    {
        await using var client = new KvClient("127.0.0.1:1");

        Assert.Equal("value", NameOf(() => client.PutAsync("k", NoText)));
        Assert.Equal("key", NameOf(() => client.PutAsync(NoText, "v")));
        Assert.Equal("key", NameOf(() => client.DeleteAsync(NoText)));
        await Assert.ThrowsAsync<ArgumentNullException>("keys", async () => await client.MultiGetAsync(["k", NoText!]));
        Assert.Equal("key", NameOf(() => new WriteBatch().Delete(NoText)));
        Assert.Equal("prefix", NameOf(() => ScanOptions.ForPrefix(null!)));
    }

    [Fact]
    public void WholePairs_AreText()
    {
        Assert.Equal("\U0001F600"u8, ScanOptions.ForPrefix("\ud83d\ude00").Prefix.Span);
    }

    private static void Refuses(string argument, Func<object> call) =>
        Assert.Equal(argument, Assert.Throws<KvInvalidRequestException>(call).Argument);

    private static void Refuses<T>(string argument, Func<ValueTask<T>> call) =>
        Refuses(argument, () => (object)call().AsTask());

    private static string? NameOf<T>(Func<ValueTask<T>> call) => NameOf(() => (object)call().AsTask());

    private static string? NameOf(Func<object> call) => Assert.Throws<ArgumentNullException>(call).ParamName;
}
