using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

public sealed partial class JsonTests : IDisposable
{
    private static readonly Order Sample = new(7, [new("a", 1)], new() { ["Keep_me"] = new("b", 2) }, new Place(5));

    private static readonly JsonSerializerOptions[] Styles =
    [
        JsonSerializerOptions.Web, JsonSerializerOptions.Default, JsonSerializerOptions.Strict, Plain.Default.Options,
        new(JsonSerializerOptions.Default) { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower },
        new(JsonSerializerOptions.Default) { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseUpper },
    ];

    private readonly KvFake _fake = new(options => options.Clock = new FakeTimeProvider(DateTimeOffset.UtcNow));

    private KvClient Kv => _fake.Client;

    public void Dispose() => _fake.Dispose();

    [Fact]
    public async Task AnyStyle_ReadsAnyOther_AndAnUpdateKeepsTheStoredNames()
    {
        foreach (JsonSerializerOptions writer in Styles)
        {
            foreach (JsonSerializerOptions reader in Styles)
            {
                await Kv.PutJsonAsync("k", Sample, writer);
                Assert.Equivalent(Sample, await Kv.GetJsonAsync<Order>("k", reader), strict: true);

                await Kv.UpdateJsonAsync<Order>("k", Grow, reader);

                Assert.Equal(JsonSerializer.Serialize(Grow(Sample), writer), await Kv.GetTextAsync("k"));
            }
        }

        static Order Grow(Order? order) =>
            order! with { OrderId = order.OrderId + 1, Lines = [.. order.Lines, new("c", 3)] };
    }

    [Fact]
    public async Task Update_KeepsUnknownFields_AtEveryDepth() => Assert.Equal(
        "{'_id':'e','orderId':8,'lines':[{'id':'c','itemCount':9,'z':3},{'id':'a','itemCount':1,'x':1}],"
            + "'gifts':{'g':{'id':'g','itemCount':0,'w':[]}},'shipTo':{'zipCode':1,'v':1.50}}",
        await UpdateAsync<Order>(
            "{'_id':'e','orderId':7,'lines':[{'id':'a','itemCount':1,'x':1},{'id':'b','y':2},{'id':'c','z':3}],"
                + "'gifts':{'g':{'id':'g','w':[]},'h':null},'shipTo':{'zipCode':1,'v':1.50}}",
            order => order with
            {
                OrderId = 8,
                Lines = [order.Lines[2] with { ItemCount = 9 }, order.Lines[0]],
                Gifts = order.Gifts.Where(gift => gift.Key != "h").ToDictionary(),
            }));

    [Fact]
    public async Task ValueThatTheTypeCannotSet_IsKept_UntilTheFunctionChangesIt()
    {
        Assert.Equal("{'count':7,'hasName':false}", await UpdateAsync<Counter>("{'count':7}", same => same));
        Assert.Equal("{'count':1,'hasName':false}", await UpdateAsync<Counter>("{'count':7}", one => one.Increment()));
        Assert.Equal("{'all':[1,2],'even':[2]}", await UpdateAsync<Numbers>("{'all':[1,2],'even':[]}", same => same));
    }

    [Fact]
    public async Task Field_HasOneSpelling_AndStaysCleared()
    {
        const string Both = "{'itemCount':1,'couponCode':null,'coupon_code':'OLD'}";

        Assert.Equal(
            "{'item_count':1,'coupon_code':null}", await UpdateAsync<Sale>("{'item_count':1}", same => same));
        Assert.Equal("{'itemCount':1,'coupon_code':'OLD'}", await UpdateAsync<Sale>(Both, same => same));
        Assert.Equal(
            "{'itemCount':1,'coupon_code':null}", await UpdateAsync<Sale>(Both, one => one with { CouponCode = null }));
        Assert.Equal("{'zip_code':1}", await UpdateAsync<Place>("{'zipCode':1,'zip_code':2}", same => same));
    }

    [Theory]
    [InlineData("{'zip_code' \n:7}")]
    [InlineData("{'zip\\u005fcode':7}")]
    [InlineData("{'text':'\\':','ZIP-CODE':7}")]
    [InlineData("{'text':': ','Zip_Code':7}")]
    public async Task OtherSpelling_IsFound_InAnyLayout(string stored)
    {
        await Kv.PutAsync("k", stored.Replace('\'', '"'));

        Assert.Equal(new Place(7), await Kv.GetJsonAsync<Place>("k"));
    }

    [Theory]
    [InlineData("{'a':{'name':'n'},'b':{'name':'o','y':1}}")]
    [InlineData("{'b':{'$id':'2','name':'n','x':1},'a':{'$ref':'2'}}")]
    public async Task Reference_GetsNoUnknownField(string stored)
    {
        JsonSerializerOptions options = new(JsonSerializerOptions.Web) { ReferenceHandler = ReferenceHandler.Preserve };
        await Kv.PutAsync("k", stored.Replace('\'', '"'));

        await Kv.UpdateJsonAsync<Couple>("k", couple => new Couple { A = couple!.A, B = couple.A }, options);

        Couple read = (await Kv.GetJsonAsync<Couple>("k", options))!;
        Assert.Equal("n", read.A!.Name);
        Assert.Same(read.A, read.B);
    }

    [Fact]
    public async Task UnknownFields_KeepTheTargetsOfTheirReferences_OrTheUpdateIsRejected()
    {
        JsonSerializerOptions options = new(JsonSerializerOptions.Web) { ReferenceHandler = ReferenceHandler.Preserve };
        var (b, own) = (new Counter { Name = "b" }, new Counter { Name = "own" });
        await Kv.PutJsonAsync("k", new { B = b, Same = b, Own = own, Again = own }, options);

        await Kv.UpdateJsonAsync<Couple>("k", couple => new Couple { A = new(), B = couple!.B }, options);
        Dictionary<string, Counter?> read = await ReadAsync();
        Assert.Equal(("b", "own"), (read["same"]!.Name, read["own"]!.Name));
        Assert.Same(read["b"], read["same"]);
        Assert.Same(read["own"], read["again"]);

        JsonException dangling = await Assert.ThrowsAsync<JsonException>(
            async () => await Kv.UpdateJsonAsync<Couple>("k", _ => new Couple(), options));
        Assert.Contains("\"same\"", dangling.Message);
        Assert.Equal("b", (await ReadAsync())["same"]!.Name);

        async Task<Dictionary<string, Counter?>> ReadAsync() =>
            (await Kv.GetJsonAsync<Dictionary<string, Counter?>>("k", options))!;
    }

    [Fact]
    public async Task UnknownValue_IsKeptByteForByte()
    {
        const string Stored = @"{'zipCode':1,'text':'я<\ud83d'}";

        Assert.Equal(Stored, await UpdateAsync<Place>(Stored, same => same));
    }

    [Fact]
    public async Task ReplaceDocument_WritesWhatTheFunctionReturns()
    {
        var exactly = new PutOptions { ReplaceDocument = true };
        await Kv.BatchAsync(new WriteBatch().Put("a", """{"zip_code":1,"x":1}""").Put("b", """{"zipCode":1,"x":1}"""));

        await Kv.UpdateJsonAsync<Place>("a", place => new(place.ZipCode + 1), exactly);
        await Kv.TransactAsync(tx => tx.UpdateJsonAsync<Place>("b", place => new(place.ZipCode + 1), options: exactly));

        Assert.All(await Kv.ScanAsync().ToListAsync(), row => Assert.Equal("""{"zipCode":2}""", row.ValueText));
    }

    [Fact]
    public async Task Read_OfExactNames_AllocatesLittleMoreThanTheSerializer()
    {
        await Kv.PutJsonAsync("k", Enumerable.Repeat(new Parcel(Sample), 100));
        KeyValueEntry row = await Kv.ScanAsync().SingleAsync();

        long own = BytesOf(() => JsonSerializer.Deserialize<Parcel[]>(row.Value.Span, JsonSerializerOptions.Web));

        Assert.InRange(BytesOf(() => row.ReadJson<Parcel[]>()), own / 2, own + 1_024);

        static long BytesOf(Func<object?> read)
        {
            read();
            long before = GC.GetAllocatedBytesForCurrentThread();
            read();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public async Task Update_ThatRemovesOneObjectAndAddsAnother_KeepsTheFieldsOfTheRest() => Assert.Equal(
        "[{'id':'b','itemCount':0,'y':2},{'id':'c','itemCount':3}]",
        await UpdateAsync<Line[]>("[{'id':'a','x':1},{'id':'b','y':2}]", lines => [lines[1], new("c", 3)]));

    [Fact]
    public async Task SimilarName_ThatIsAnotherFieldInOneObject_IsNotWrittenTwice() => Assert.Equal(
        "[{'zip_code':null,'zipCode':0},{'zip_code':7}]",
        await UpdateAsync<Place[]>("[{'zip_code':null},{'zip_code':7}]", same => same));

    [Theory]
    [InlineData("'legacy'")]
    [InlineData("null")]
    [InlineData("[1]")]
    public async Task SimilarName_WithAValueOfAnotherType_IsAnotherField(string value) => Assert.Equal(
        $"{{'zip_code':{value},'zipCode':1}}",
        await UpdateAsync<Place>($"{{'zip_code':{value}}}", place => new(place.ZipCode + 1)));

    [Fact]
    public async Task SimilarName_WithANumberAsTextOrOutOfRange_IsNeverSkipped()
    {
        await Kv.PutAsync("k", """{"zip_code":"7"}""");

        Assert.Equal(new Place(7), await Kv.GetJsonAsync<Place>("k"));
        await Assert.ThrowsAsync<JsonException>(() => Kv.GetJsonAsync("k", Plain.Default.Place).AsTask());
        await Assert.ThrowsAsync<JsonException>(() => UpdateAsync<Place>("{'zip_code':99999999999}", same => same));
    }

    [Fact]
    public async Task OtherWritersFeatures_AreKeptOrRejected()
    {
        Assert.Equal("{'$type':'dog','barkCount':2}", await UpdateAsync<Dog>("{'$type':'dog'}", _ => new(2)));
        Assert.Matches(
            "^{'tags':.'a'.,'stamp':'[^']{36}'}$", await UpdateAsync<Odd>("{'tags':['a'],'stamp':0}", o => o));
        await Assert.ThrowsAsync<JsonException>(() => UpdateAsync<Place[]>("[{'$id':'1'},{'$ref':'1'}]", same => same));
        await Assert.ThrowsAsync<JsonException>(() => Kv.PutJsonAsync<object>("k", (1, 2)).AsTask());
    }

    [Fact]
    public async Task Update_FollowsTheSerializersOwnFeatures()
    {
        Assert.Equal(
            "{'count':7,'hasName':false}",
            await UpdateAsync<Counter>("{'count':7,'name':'x','hasName':true}", _ => new Counter()));
        Assert.Equal("{'b':2}", await UpdateAsync<Open>("{'a':1,'b':2}", open => open.Rest.Remove("a") ? open : null!));
        Assert.Equal(
            "{'$type':'dog','bark_count':2,'x':1}",
            await UpdateAsync<Pet>("{'$type':'dog','bark_count':1,'x':1}", pet => new Dog(((Dog)pet).BarkCount + 1)));
        Assert.Equal("{}", await UpdateAsync<Pet>("{'$type':'dog','barkCount':1}", _ => new Pet()));
        Assert.Equal("[{}]", await UpdateAsync<Pet[]>("[{'$type':'dog','barkCount':1}]", _ => [new Pet()]));
        Assert.Equal("{'ZIPCODE':3}", await UpdateAsync<Place>("\uFEFF{'zipCode':1,'ZIPCODE':2}", _ => new(3)));
    }

    [Fact]
    public async Task TypeWithOnlyFields_IsRejected_UnlessTheOptionsIncludeFields()
    {
        var withFields = new JsonSerializerOptions { IncludeFields = true };
        await Assert.ThrowsAsync<JsonException>(() => Kv.PutJsonAsync("k", new List<(int, int)> { (1, 2) }).AsTask());
        await Kv.PutJsonAsync("k", (1, 2), withFields);

        await Assert.ThrowsAsync<JsonException>(() => Kv.GetJsonAsync<(int, int)>("k").AsTask());
        Assert.Equal((1, 2), await Kv.GetJsonAsync<(int, int)>("k", withFields));
    }

    [Fact]
    public async Task ContextThatOnlySerializes_StillWrites()
    {
        JsonTypeInfo<Line> type = WriteOnly.Default.Line;

        await Kv.PutJsonAsync("k", new Line("{}", 1), type);

        Assert.Equal(new Line("{}", 1), await Kv.GetJsonAsync<Line>("k"));
    }

    [Fact]
    public async Task TupleRanges_GivePagesOfDocuments_InTheOrderOfTheirTimes()
    {
        DateTimeOffset[] times =
            [DateTimeOffset.MinValue, new(1970, 1, 1, 1, 0, 0, TimeSpan.FromHours(2)), DateTimeOffset.UnixEpoch];
        List<byte[]> keys = [.. times.Select(time => KvTuple.Pack(DayOfWeek.Monday, time))];
        await Task.WhenAll(keys.Select((key, index) => Kv.PutJsonAsync(key, new Place(index)).AsTask()));
        KvRange range = KvTuple.Range(DayOfWeek.Monday);

        KvPage<Place> first = (await Kv.ScanPageAsync(range, limit: 2, reverse: true)).ReadJson<Place>();
        KvPage<Place> last = (await Kv.ScanPageAsync(range, first.ContinuationToken, reverse: true)).ReadJson<Place>();

        Assert.Equal([2, 1, 0], first.Items.Concat(last.Items).Select(place => place.ZipCode));
        Assert.Null(last.ContinuationToken);
        Assert.Equal(new Place(2), (await Kv.ScanAsync(range).LastAsync()).ReadJson<Place>());
        Assert.Equal([new(0), new(1), new(2), null], (await Kv.MultiGetAsync(keys.Append([1]))).ReadJson<Place?>());
        Assert.Equal([1L, -3_600_000_000L], KvTuple.Unpack(keys[1]));
        Assert.Throws<ArgumentException>(() => KvTuple.Pack(new DateTime(2027, 1, 1)));
    }

    private async Task<string> UpdateAsync<T>(string stored, Func<T, T> change)
    {
        await Kv.PutAsync("k", stored.Replace('\'', '"'));
        await Kv.TransactAsync(tx => tx.UpdateJsonAsync<T>("k", value => change(value!)));
        return (await Kv.GetTextAsync("k"))!.Replace('"', '\'');
    }

    internal sealed record Order(int OrderId, Line[] Lines, Dictionary<string, Line> Gifts, Place? ShipTo);

    internal sealed record Line(string Id, int ItemCount);

    internal record struct Place(int ZipCode);

    [JsonDerivedType(typeof(Dog), "dog")]
    private record Pet;

    private sealed record Dog(int BarkCount) : Pet;

    private sealed record Shop(Guid Id, Place Place);

    private sealed record Two<T>(T A, T B);

    private sealed record Parcel([property: JsonPropertyName("größe")] Order Order);

    private sealed record Sale(int ItemCount, string? CouponCode);

    private sealed record Numbers(int[] All)
    {
        public IEnumerable<int> Even => All.Where(number => number % 2 == 0);
    }

    private sealed class Odd
    {
        private readonly List<string> _list = [];

        public IReadOnlyList<string> Tags => _list;

        public Guid Stamp { get; } = Guid.NewGuid();
    }

    private sealed class Couple
    {
        public Counter? A { get; set; }

        public Counter? B { get; set; }
    }

    private sealed class Open
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement> Rest { get; set; } = [];
    }

    private sealed class Counter
    {
        public int Count { get; private set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Name { get; set; }

        public bool HasName => Name is not null;

        public Counter Increment() => new() { Count = Count + 1 };
    }

    [JsonSerializable(typeof(Order))]
    internal sealed partial class Plain : JsonSerializerContext;

    [JsonSerializable(typeof(Line), GenerationMode = JsonSourceGenerationMode.Serialization)]
    internal sealed partial class WriteOnly : JsonSerializerContext;
}
