namespace Kv.Client.Tests;

/// <summary>Text becomes a key only when no other text becomes the same one.</summary>
public sealed class TextTests
{
    private const string Half = "a\ud800";

    [Fact]
    public async Task HalfASurrogatePair_IsRefusedByTheNameOfTheArgument()
    {
        await using var client = new KvClient("127.0.0.1:1");
        KvExpectation absent = KvExpectation.Absent;

        Refuses("key", () => client.GetAsync(Half));
        Refuses("key", () => client.PutAsync(Half, "v"));
        Refuses("value", () => client.PutAsync("k", Half));
        Refuses("key", () => client.DeleteAsync(Half));
        Refuses("keys", () => client.MultiGetAsync(["k", Half]));
        Refuses("value", () => client.CompareAndPutAsync("k", absent, Half));
        Refuses("start", () => client.DeleteRangeAsync(Half, ""));
        Refuses("end", () => client.DeleteRangeAsync("", Half));
        Refuses("key", () => client.NextSequenceAsync(Half));
        Refuses("value", () => KvExpectation.Value(Half));
        Refuses("prefix", () => ScanOptions.ForPrefix(Half));
        Refuses("text", () => new ScanOptions { Prefix = Half });
        Refuses("key", () => new WriteBatch().Put(Half, "v"));
        Refuses("value", () => new WriteBatch().Put("k", Half));
        Refuses("key", () => new WriteBatch().Delete(Half));
        Refuses("key", () => new WriteBatch().PutIfAbsent(Half, "v"));
        Refuses("value", () => new WriteBatch().CompareAndPut("k", absent, Half));
        Refuses("key", () => new WriteBatch().CompareAndDelete(Half, absent));
    }

    [Fact]
    public void Message_SaysWhere()
    {
        var error = Assert.Throws<KvInvalidRequestException>(() => new WriteBatch().Put("ab\udc01c", "v"));

        Assert.Equal(
            "key: the text is not valid UTF-16: half a surrogate pair (U+DC01) at index 2; pass bytes to store binary "
                + "data",
            error.Message);
    }

    [Fact]
    public async Task Null_IsNamedAsTheCallerKnowsIt()
    {
        await using var client = new KvClient("127.0.0.1:1");

        Assert.Equal("value", NameOf(() => client.PutAsync("k", null!)));
        Assert.Equal("key", NameOf(() => client.PutAsync(null!, "v")));
        Assert.Equal("key", NameOf(() => client.DeleteAsync((string)null!)));
        Assert.Equal("keys", NameOf(() => client.MultiGetAsync(["k", null!])));
        Assert.Equal("key", NameOf(() => new WriteBatch().Delete((string)null!)));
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
