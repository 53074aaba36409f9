using System.Text;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>Import stores what a file means, or stops with advice that works.</summary>
public sealed class ImportGuessTests : IDisposable
{
    private const string Header = """{"header":{"cluster_id":14841639068965178418,"revision":9}""";
    private const string Colour = """{"key":"YS9j","create_revision":4,"mod_revision":9,"version":2,"value":"cmVk"}""";
    private const string Empty = """{"key":"YS9l","create_revision":5,"mod_revision":5,"version":1}""";
    private const string Leased = """{"key":"YS9s","create_revision":6,"mod_revision":6,"value":"eA==","lease":75}""";
    private const string Past = "\"expires\":\"2001-01-01T00:00:00Z\"";

    private readonly CtlRun _ctl = new();
    private readonly string _file = Path.GetTempFileName();

    public void Dispose()
    {
        File.Delete(_file);
        File.Delete(_file + ".done");
    }

    [Theory]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}},{{Empty}}],"count":2}""")]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}}],"more":true}{{"\n"}}{{Header}},"kvs":[{{Empty}}]}{{"\n"}}""")]
    [InlineData("\ufeff{\r\n  \"header\": {\r\n    \"cluster_id\": 1\r\n  },\r\n"
        + $"\"kvs\": [\n{Colour},\n{Empty}\n]\n}}")]
    [InlineData("""
        [{"LockIndex":0,"Key":"a/c","Flags":0,"Value":"cmVk","CreateIndex":4,"ModifyIndex":9},
         {"LockIndex":0,"Key":"a/e","Flags":7,"Value":null,"CreateIndex":5,"ModifyIndex":5}]
        """)]
    public async Task DumpOfEtcdOrConsul_IsDecoded_AlsoWithNamedFields(string dump)
    {
        foreach (string[] options in (string[][])[[], ["--key-field", "key", "--value-field", "value"]])
        {
            CtlResult result = await ImportAsync(dump, options);

            Assert.Equal((0, ""), (result.ExitCode, result.Error));
            Assert.Equal(["a/c=red", "a/e="], Rows());
        }
    }

    [Theory]
    [InlineData($"[{Colour}]")]
    [InlineData($"{Colour}\n")]
    [InlineData("""[{"key":"YS9j","flags":0,"value":"cmVk"}]""")]
    [InlineData("key,value,create_revision,mod_revision\nYS9j,cmVk,4,9\n")]
    public async Task RowsTakenOutOfADump_AreNotDecodedOnAGuess(string rows)
    {
        (await ImportAsync(rows, "--key-field", "key")).FailedWith(1, "base64", "--notation text");
        Assert.Empty(Rows());

        Assert.Equal(0, (await ImportAsync(rows, "--key-field", "key", "--notation", "text")).ExitCode);
        Assert.Equal(["YS9j=cmVk"], Rows());
    }

    [Fact]
    public async Task LinesOfConsul_AreNotDecodedOnAGuess()
    {
        const string Row = """{"key":"env","flags":0,"value":"prod"}""";
        (await ImportAsync(Row)).FailedWith(1, "--notation text");

        await ImportAsync(Row, "--notation", "text");

        Assert.Equal(["env=prod"], Rows());
    }

    [Theory]
    [InlineData("key\tvalue\na\t1\nb\t\\N\n", ":3: a backslash")]
    [InlineData("key|value\na|line 1\nline 2\nb|2\n", ":3: a line has no delimiter")]
    [InlineData(" key | value\n-----+------\n a   | 1\n", ":2: a line of dashes")]
    [InlineData("key,value\n---,-----\na,1\n", ":2: a line of dashes")]
    public async Task TextFormatOfADatabase_IsRejectedBeforeAnyWrite(string dump, string cause)
    {
        (await ImportAsync(dump)).FailedWith(1, cause, "psql --csv");
        Assert.Empty(Rows());
    }

    [Fact]
    public async Task NamedEncoding_CountsBesideConsulsFlags()
    {
        await ImportAsync("""{"key":"b","value":"abcd","value_encoding":"text","flags":3}""");

        Assert.Equal(["b=abcd"], Rows());
    }

    [Theory]
    [InlineData("key|value\na|\"x\nb|y\nc|5\"\n", 3)]
    [InlineData("key\tvalue\n\"a\tx\nb\"\ty\n", 2)]
    [InlineData("key\tvalue\na\t\"hello\"", 1)]
    public async Task QuotesInADatabasesDump_NeedTheUsersWord(string rows, int count)
    {
        (await ImportAsync(rows)).FailedWith(1, ":2:", "--quotes none", "--quotes csv");

        Assert.Equal(0, (await ImportAsync(rows, "--quotes", "none")).ExitCode);
        Assert.Equal(count, Rows().Count());
    }

    [Theory]
    [InlineData("\"key\"\t\"value\"\n\"a\"\t\"x\"\n", "a=x")]
    [InlineData("key\tvalue\na\t\"x\"\"y\"\n", "a=x\"y")]
    [InlineData("key\tvalue\na\t\"x, y\"\n", "a=x, y")]
    public async Task QuotesOfASpreadsheet_AreRemoved(string rows, string meant)
    {
        Assert.Equal(0, (await ImportAsync(rows)).ExitCode);
        Assert.Equal([meant], Rows());
    }

    [Theory]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}}""", "truncated")]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}}],"more":true,"count":200}""", "without --limit")]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}}]} Error: deadline exceeded""", "other text follows")]
    public async Task IncompleteOutputOfEtcdctl_IsRejectedBeforeAnyWrite(string dump, string cause)
    {
        (await ImportAsync(dump)).FailedWith(1, cause);
        Assert.Empty(Rows());
    }

    [Theory]
    [InlineData($$"""{{Header}},"kvs":[{{Colour}},{{Leased}}]}""", "'lease'", 2)]
    [InlineData("""[{"Key":"a","Value":"eA==","Session":"ab","CreateIndex":4,"ModifyIndex":9}]""", "'Session'", 1)]
    [InlineData("""[{"key":"a","ttl":-1,"value":"1"},{"db":0,"key":"b","ttl":600,"value":"2"}]""", "'ttl'", 2)]
    [InlineData("key,value,release,cache_ttl_seconds\na,1,2,3\n", "'cache_ttl_seconds'", 1)]
    [InlineData("key,value,settlement,lease_id\na,1,2,3\n", "'lease_id'", 1)]
    [InlineData("key,value,Expires At\na,1,\nb,2,2030-01-01\n", ":3: 'Expires At'", 2)]
    public async Task TtlOrLeaseOfAnotherProgram_IsDroppedOnlyWithConsent(string dump, string field, int count)
    {
        (await ImportAsync(dump, "--key-field", "key")).FailedWith(1, field, "--drop-ttl");
        Assert.Empty(Rows());

        Assert.Equal(0, (await ImportAsync(dump, "--key-field", "key", "--drop-ttl")).ExitCode);
        Assert.Equal(count, Rows().Count());
    }

    [Theory]
    [InlineData("a\t\"Open\nb\tThe 12\" Record\n", "a=\"Open|b=The 12\" Record")]
    [InlineData("a\t\"Open\nb\tThe 12\"\n", "a=\"Open|b=The 12\"")]
    [InlineData("a\t\"Open\nb\tSea\n", "a=\"Open|b=Sea")]
    [InlineData("a\t\"Ann\" from Bern\n", "a=\"Ann\" from Bern")]
    public async Task RowsThatCannotBeToldApart_AreRejectedWithTheirLine_AndTheAdviceWorks(string rows, string meant)
    {
        (await ImportAsync("key\tvalue\n" + rows)).FailedWith(1, ":2:", "--quotes none");
        Assert.Empty(Rows());

        Assert.Equal(0, (await ImportAsync("key\tvalue\n" + rows, "--quotes", "none")).ExitCode);
        Assert.Equal(meant.Split('|'), Rows());
    }

    [Fact]
    public async Task QuotesThatABackslashEscapes_GetTheirOwnAdvice()
    {
        const string Text = "key,value\n\"a\",\"{\\\"n\\\":1}\"\n";
        (await ImportAsync(Text)).FailedWith(1, ":2:", "with \"\" for each \\\"");

        Assert.Equal(0, (await ImportAsync(Text.Replace("\\\"", "\"\"", StringComparison.Ordinal))).ExitCode);
        Assert.Equal(["a={\"n\":1}"], Rows());
    }

    [Fact]
    public async Task QuotedLinesWithTabs_AreOneValue_IfTheUserSaysSo()
    {
        Assert.Equal(0, (await ImportAsync("key\tvalue\na\t\"x\ny\tz\"\n", "--quotes", "csv")).ExitCode);
        Assert.Equal(["a=x\ny\tz"], Rows());
    }

    [Fact]
    public async Task ExpiredRow_CancelsTheFilesEarlierRows_AndLeavesOtherKeysAlone()
    {
        _ctl.Data["live"] = "1"u8.ToArray();

        CtlResult result = await ImportAsync($$"""
            {"key":"again","value":"1"}
            {"key":"gone","value":"1"}
            {"key":"numbered","value":"1"}
            {"key":"z","value":"1"}
            {"key":"again","value":"2",{{Past}}}
            {"key":"gone","value":"2",{{Past}}}
            {"key":"live","value":"2",{{Past}}}
            {"key":"numbered","value":"2","sequence":5,{{Past}}}
            {"key":"z","sequence":5,{{Past}}}
            {"key":"again","value":"3"}
            """);

        Assert.Equal(0, result.ExitCode);
        Assert.Equal(["again=3", "live=1", "z=1"], Rows());
    }

    [Fact]
    public async Task ExpiredRow_CancelsARowFromBeforeTheCheckpoint()
    {
        const string First = """{"key":"a","value":"1"}""" + "\n";
        await ImportAsync(First, "--resume", _file + ".done");
        Assert.Equal(["a=1"], Rows());

        await ImportAsync(First + $$"""{"key":"a","value":"2",{{Past}}}""" + "\n", "--resume", _file + ".done");

        Assert.Empty(Rows());
    }

    [Theory]
    [InlineData("{\"key\":\"a\",\"value\":\"@\"}\n{\"key\":\"b\",\"value\":\"1\"}\n")]
    [InlineData("{\"key\":\"a\",\"value\":\"\\n@\"}\n{\"key\":\"b\",\"value\":\"1\"}\n")]
    [InlineData("key,value\na,@\nb,1\n")]
    [Sweep(QuickRows = 1)]
    public async Task TextBeyondTheLongestValue_IsABadLine_BeforeItIsDecoded(string rows)
    {
        CtlResult result = await ImportAsync(rows.Replace("@", new string('x', 17 << 20), StringComparison.Ordinal));

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("longer than the longest value", result.Error, StringComparison.Ordinal);
        Assert.Equal(["b=1"], Rows());
    }

    [Theory]
    [InlineData("-3")]
    [InlineData("-3.5e7")]
    public async Task NegativeNumber_IsPrintedAsItIs_AndReadBack(string number)
    {
        Assert.Equal(0, (await _ctl.RunAsync("put", number, number)).ExitCode);

        Assert.Equal(number + "\n", (await _ctl.RunAsync("get", number)).Output);
    }

    [Theory]
    [InlineData("", "--start city/3 --end city0")]
    [InlineData("--reverse", "--start city/ --end 0x636974792f3100")]
    public async Task TableOfAScan_AdvisesTheRestOfItsPrefix(string order, string rest)
    {
        Array.ForEach(["city/1", "city/2", "city/3", "user/1"], key => _ctl.Data[key] = []);

        CtlResult result = await _ctl.RunAsync($"scan --prefix city/ -n 2 -o table {order}".Trim().Split(' '));

        Assert.Contains($"continue with {rest} as the range", result.Error, StringComparison.Ordinal);
    }

    private async Task<CtlResult> ImportAsync(string text, params string[] more)
    {
        await File.WriteAllTextAsync(_file, text, TestContext.Current.CancellationToken);
        return await _ctl.RunAsync(["import", _file, .. more]);
    }

    private IEnumerable<string> Rows() =>
        _ctl.Data.Rows().Select(row => $"{Encoding.UTF8.GetString(row.Key)}={Encoding.UTF8.GetString(row.Value)}");
}
