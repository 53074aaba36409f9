using System.Text;
using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>Records end at the same places however the text comes in.</summary>
public sealed class RecordCutterTests
{
    private static readonly string[] Pieces =
    [
        "{", "}", "[", "]", ",", "\"", "\"\"", "\\", "\\\"", "\n", "\r\n", "\r", " ", "a", "\"key\":",
        "{\"k\":\"}]\"}", "a,b", "\"x\ny\"", "é",
    ];

    [Theory]
    [Seeded]
    [InlineData("lines")]
    [InlineData("json")]
    [InlineData("csv")]
    [Sweep(QuickRows = 1)]
    public async Task Cut_RandomTextInRandomChunks_IsTheSameAsInOne(string kind)
    {
        ulong seed = TestVariables.Seed();
        var random = new DeterministicRandom(seed);
        for (int run = 0; run < 2_000; run++)
        {
            string text = string.Concat(
                Enumerable.Range(0, random.Next(40)).Select(_ => Pieces[random.Next(Pieces.Length)]));
            byte[] bytes = Encoding.UTF8.GetBytes(text);

            List<string> whole = await ReadAsync(kind, bytes, bytes.Length + 1);

            Assert.Equal(whole, await ReadAsync(kind, bytes, 1));
            Assert.Equal(whole, await ReadAsync(kind, bytes, 1 + random.Next(5)));
        }
    }

    [Theory]
    [InlineData("""[{"a":"}"}, {"b":[{},"]"]},3 ,"x,\"y" ]""", """{"a":"}"}|{"b":[{},"]"]}|3|"x,\"y"|""")]
    [InlineData("{\n\"a\":1\n}\n{\"b\":2}", "{\n\"a\":1\n}|{\"b\":2}")]
    public async Task Cut_JsonValues_AreTheirOwnRecords(string text, string expected) =>
        Assert.Equal(expected, string.Join('|', await ReadAsync("json", Encoding.UTF8.GetBytes(text), 3)));

    [Theory]
    [InlineData("a,b\n\"x\r\ny\",\"say \"\"hi\"\"\"\r\n5\",6\n", "a,b|\"x\r\ny\",\"say \"\"hi\"\"\"|5\",6")]
    public async Task Cut_Csv_KeepsQuotedLineEnds(string text, string expected) =>
        Assert.Equal(expected, string.Join('|', await ReadAsync("csv", Encoding.UTF8.GetBytes(text), 3)));

    [Theory]
    [InlineData("a,b", "a|b")]
    [InlineData("\"a,\"\"b\"\"\",", "a,\"b\"|")]
    [InlineData(",\"\",", "||")]
    [InlineData("5\" pipe,x", "5\" pipe|x")]
    public void Split_Fields_AreWhatWasWritten(string row, string expected) =>
        Assert.Equal(expected, string.Join('|', new CsvCutter((byte)',').Split(Encoding.UTF8.GetBytes(row))));

    /// <summary>Memory does not grow with a record that is above the limit, and the next one is found.</summary>
    [Theory]
    [InlineData("json", "[{\"a\":\"", "\"},{\"b\":1}]", "{\"b\":1}")]
    [InlineData("csv", "k,\"", "\"\nb,1\n", "b,1")]
    public async Task Cut_RecordAboveTheLimit_IsPassedOver(string kind, string before, string after, string next)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(before + new string('x', 300_000) + after);

        List<string> records = await ReadAsync(kind, bytes, chunkBytes: 10_000);

        Assert.Equal("(too long)", records[0]);
        Assert.Equal(next, records[1]);
    }

    private static async Task<List<string>> ReadAsync(string kind, byte[] bytes, int chunkBytes)
    {
        using var input = new ChunkedStream(bytes, chunkBytes);
        using var reader = new RecordReader(input, recordBytesMax: 100_000)
        {
            Cutter = kind switch
            {
                "json" => new JsonCutter(),
                "csv" => new CsvCutter((byte)','),
                _ => new LineCutter(),
            },
        };
        var records = new List<string>();
        while (await reader.ReadAsync(TestContext.Current.CancellationToken) is { } record)
        {
            records.Add(record.IsTooLong ? "(too long)" : Encoding.UTF8.GetString(record.Bytes.Span));
        }

        return records;
    }
}
