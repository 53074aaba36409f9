using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Client.Extensions.Tests;

// Which stored object an update's result continues, and so where unknown fields stay.
public sealed partial class JsonTests
{
    private const string A = "{'zipCode':1,'note':'a'}";
    private const string B = "{'zipCode':2,'note':'b'}";

    [Fact]
    public async Task UnknownFields_StayInUnchangedObjects_AlsoWhenTheyMove()
    {
        Assert.Equal($"[{B},{A}]", await UpdateAsync<Place[]>($"[{A},{B}]", both => [both[1], both[0]]));
        Assert.Equal($"[{A},{{'zipCode':1}}]", await UpdateAsync<Place[]>($"[{A}]", one => [one[0], new(1)]));
        Assert.Equal(
            $"{{'a':{B},'b':{A}}}", await UpdateAsync<Two<Place>>($"{{'a':{A},'b':{B}}}", two => new(two.B, two.A)));
        Assert.Equal(
            $"{{'a':{{'zipCode':7}},'b':{A}}}",
            await UpdateAsync<Two<Place>>($"{{'a':{A},'b':{B}}}", two => new(new(7), two.A)));
        Assert.Equal(
            $"{{'a':[{B}],'b':[{A}]}}",
            await UpdateAsync<Two<Place[]>>($"{{'a':[{A},{B}],'b':[]}}", two => new(two.A[1..], two.A[..1])));
        Assert.Equal(
            $"{{'Monday':{A}}}", await UpdateAsync<Dictionary<DayOfWeek, Place>>($"{{'monday':{A}}}", same => same));
    }

    [Fact]
    public async Task UnknownFields_StayWithTheirId_InAnyFormAndPlace()
    {
        const string Id = "0000000a-0000-0000-0000-000000000000";
        string shop = $"[{{'id':'{Id.ToUpperInvariant()}','place':{{'zipCode':1}},'x':1}}]";

        Assert.EndsWith("{'zipCode':2},'x':1}]", await UpdateAsync<Shop[]>(shop, _ => [new(new(Id), new(2))]));
        Assert.Equal(
            "{'a':[],'b':[{'id':'p','itemCount':2,'note':1}]}",
            await UpdateAsync<Two<Line[]>>("{'a':[{'id':'p','note':1}],'b':[]}", _ => new([], [new("p", 2)])));
    }

    [Fact]
    public async Task UnknownFields_StayInAnUnchangedPartOfAChangedProperty() => Assert.Equal(
        $"{{'a':{{'a':{A},'b':{{'zipCode':3}}}},'b':null}}",
        await UpdateAsync<Two<Two<Place>>>(
            $"{{'a':{{'a':{A},'b':{{'zipCode':2}}}}}}", two => two with { A = two.A with { B = new(3) } }));

    [Fact]
    public async Task UnknownFields_StayWithTheirId_WhenTheObjectAroundThemIsGone()
    {
        const string Line = "{'id':'p','itemCount':0,'note':1}";

        Assert.Equal(
            $"[{{'id':1,'lines':[{Line}]}}]",
            await UpdateAsync<Bill[]>(
                $"[{{'id':1,'lines':[]}},{{'id':2,'lines':[{Line}]}}]", both => [new(1, both[1].Lines)]));
        Assert.Equal(
            "[{'a':{'id':'p','itemCount':2,'note':1},'b':null}]",
            await UpdateAsync<Two<Line>[]>($"[{{'a':{Line}}}]", all => [all[0] with { A = new("p", 2) }]));
    }

    [Fact]
    public async Task UnknownFields_MoveWithAnUnchangedItem_WhoseOnlyPartHasThem() => Assert.Equal(
        $"{{'a':[],'b':[{{'a':{A},'b':null}}]}}",
        await UpdateAsync<Two<Two<Place?>[]>>($"{{'a':[{{'a':{A}}}],'b':[]}}", two => new(two.B, two.A)));

    [Fact]
    public async Task SimilarPartOfAnotherObject_DoesNotInheritUnknownFields()
    {
        await RejectsAsync<Two<Place>[]>($"[{{'a':{A},'b':{{'zipCode':2}}}}]", _ => [new(new(1), new(3))]);
        await RejectsAsync<Two<Two<Place?>>>(
            $"{{'a':{{'a':{A}}},'b':{{}}}}", _ => new(new(null, null), new(new(1), null)));
        await RejectsAsync<Bill[]>("[{'id':1,'lines':[{'id':'1','note':1}]}]", _ => [new(2, [new("1", 5)])]);
    }

    [Fact]
    public Task ItemThatIsEditedAndMovedIntoAnOccupiedProperty_IsAmbiguous() => RejectsAsync<Route>(
        $"{{'current':{{'zipCode':7}},'next':[{A}]}}", _ => new(new(2), []));

    [Fact]
    public async Task UnknownFields_StayInARootOfAnotherDerivedType() => Assert.Equal(
        "{'owner':'Ann'}", await UpdateAsync<Pet>("{'$type':'dog','barkCount':1,'owner':'Ann'}", _ => new Pet()));

    [Fact]
    public async Task UnknownFields_GoWithAnObjectThatIsRemovedOrNullOrHasAnotherId()
    {
        Assert.Equal($"[{B}]", await UpdateAsync<Place[]>($"[{A},{B}]", both => both[1..]));
        Assert.Equal("{'a':null,'b':null}", await UpdateAsync<Two<Place?>>($"{{'a':{A}}}", _ => new(null, null)));
        Assert.Equal(
            "{'a':{'id':'new','itemCount':0},'b':null}",
            await UpdateAsync<Two<Line>>("{'a':{'id':'old','note':1}}", two => two with { A = new("new", 0) }));
        Assert.Equal(
            "[{'id':'b','itemCount':0}]", await UpdateAsync<Line[]>("[{'id':'a','note':1}]", _ => [new("b", 0)]));
        Assert.DoesNotContain(
            "note",
            await UpdateAsync<Shop[]>($"[{{'id':'{Guid.Empty}','place':{A}}}]", _ => [new(Guid.AllBitsSet, new(1))]));
    }

    [Fact]
    public async Task Update_ThatCouldMoveOrDropAField_NamesItAndBothWaysOut_AndWritesNothing()
    {
        await RejectsAsync<Two<Place>>($"{{'a':{A}}}", two => two with { A = new(2) });
        await RejectsAsync<Place[]>($"[{A}]", _ => [new(2)]);
        await RejectsAsync<Dictionary<string, Place>>($"{{'home':{A}}}", _ => new() { ["home"] = new(2) });
        await RejectsAsync<Dictionary<string, Place>>($"{{'home':{A}}}", _ => new() { ["work"] = new(2) });
        await RejectsAsync<Two<Place[]>>($"{{'a':[{A}],'b':[]}}", _ => new([], [new(2)]));
        await RejectsAsync<Two<Place>[]>($"[{{'a':{A}}}]", all => [all[0] with { A = new(2) }]);

        // An id counts only if it is stored, unique, and read by the type.
        await RejectsAsync<Two<Line>>("{'a':{'id':null,'note':1}}", two => two with { A = new(null!, 2) });
        await RejectsAsync<Line[]>("[{'note':1}]", _ => [new("new", 0)]);
        await RejectsAsync<Line[]>(
            "[{'id':'a','note':1},{'id':'a','itemCount':1}]", _ => [new("a", 2), new("a", 3)]);
        await RejectsAsync<Place[]>("[{'note':1,'id':7}]", _ => [new(2)]);

        // The function cannot say which of two equal items it has removed.
        await RejectsAsync<Place[]>($"[{A},{{'zipCode':1}}]", both => both[1..]);
    }

    [Fact]
    public async Task AmbiguousUpdate_SucceedsByEitherWayOut()
    {
        const string Stored = """{"a":{"zipCode":1,"note":"a"},"b":null}""";
        await Kv.PutAsync("k", Stored);
        await Kv.UpdateJsonAsync<Two<Extended>>("k", two => two! with { A = two.A with { ZipCode = 2 } });
        Assert.Equal(Stored.Replace('1', '2'), await Kv.GetTextAsync("k"));

        await Kv.UpdateJsonAsync<Two<Place?>>("k", _ => new(new(3), null), new PutOptions { ReplaceDocument = true });
        Assert.Equal("""{"a":{"zipCode":3},"b":null}""", await Kv.GetTextAsync("k"));
    }

    private async Task RejectsAsync<T>(string stored, Func<T, T> change)
    {
        JsonException error = await Assert.ThrowsAsync<JsonException>(() => UpdateAsync(stored, change));

        Assert.Matches("\"note\".*JsonExtensionData.*ReplaceDocument", error.Message);
        Assert.Equal(stored.Replace('\'', '"'), await Kv.GetTextAsync("k"));
    }

    private sealed record Bill(int Id, Line[] Lines);

    private sealed record Route(Place Current, Place[] Next);

    private sealed record Extended(int ZipCode)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; init; }
    }
}
