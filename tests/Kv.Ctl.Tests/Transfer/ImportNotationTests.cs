using System.Text;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>
/// Text of other tools stays text, and what kvctl exported comes back as the same bytes; where rows could be either,
/// none is put.
/// </summary>
public sealed class ImportNotationTests : IDisposable
{
    private const string Address = "0x52908400098527886E0F7030069857D2E4169EE7";

    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-notation-").FullName;
    private readonly CtlRun _ctl = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Strings that no kvctl wrote give the others away.</summary>
    [Theory]
    [InlineData(Address, "0x7aNZqZf8k+8xNhIZHSzg")]
    [InlineData("0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed", "plain")]
    [InlineData("b64:hello", "text:hello")]
    [InlineData("0xabc", "text:")]
    public async Task Import_TextOfAnotherTool_StaysText(string first, string second)
    {
        CtlResult result = await ImportAsync(Row("b", first) + Row("a", second));

        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Equal(first, Encoding.UTF8.GetString(_ctl.Data["b"]!));
        Assert.Equal(second, Encoding.UTF8.GetString(_ctl.Data["a"]!));
    }

    /// <summary>Scripts for 0.1.0 write them, and so do people who mean the text.</summary>
    [Theory]
    [InlineData(Address)]
    [InlineData("b64:aGVsbG8=")]
    [InlineData("text:hello")]
    [InlineData("0x68656c6c6f")]
    public async Task Import_RowThatCouldBeEither_IsReadAsIn010_WithAWarning(string value)
    {
        string rows = Row("a", "plain") + Row("b", value);

        CtlResult guessed = await ImportAsync(rows);

        Assert.Equal(0, guessed.ExitCode);
        Assert.Matches($"rows:2: '{value}'.*--notation text", guessed.Error);
        Assert.Equal(Kv.Recovery.Text.ByteText.Parse(value), _ctl.Data["b"]);

        Assert.Equal(0, (await ImportAsync(rows, "--notation", "text")).ExitCode);
        Assert.Equal(value, Encoding.UTF8.GetString(_ctl.Data["b"]!));
        Assert.Equal(0, (await ImportAsync(rows, "--notation", "kvctl")).ExitCode);
        Assert.Equal(Kv.Recovery.Text.ByteText.Parse(value), _ctl.Data["b"]);
    }

    /// <summary>A file that could be an export in every byte is one; what tells nothing else is said.</summary>
    [Fact]
    public async Task Import_ExportOfBytes_IsTheSameBytes_AndSaysWhatItTookThemFor()
    {
        _ctl.Data["a"] = [0xca, 0xfe];
        _ctl.Data["b"] = "text"u8.ToArray();
        string path = Path.Combine(_folder, "rows");
        Assert.Equal(0, (await _ctl.RunAsync("export", path)).ExitCode);
        var other = new CtlRun();

        CtlResult result = await other.RunAsync("import", path);

        Assert.Equal(0, result.ExitCode);
        Assert.Equal([0xca, 0xfe], other.Data["a"]);
        Assert.Contains("rows:1: '0xcafe' is taken for bytes", result.Error, StringComparison.Ordinal);
        Assert.Contains("--notation text", result.Error, StringComparison.Ordinal);
        Assert.Equal("", (await other.RunAsync("import", path, "--notation", "kvctl")).Error);
    }

    /// <summary>Programs write rows for kvctl with everything in hexadecimal digits.</summary>
    [Fact]
    public async Task Import_RowsAllInDigitsThatSpellText_AreBytes()
    {
        CtlResult result = await ImportAsync(Row("0x75736572732F616E6E", "0xFF00") + Row("0x75736572732F626F62", "0x"));

        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Equal([0xff, 0x00], _ctl.Data["users/ann"]);
        Assert.Empty(_ctl.Data["users/bob"]!);
    }

    [Fact]
    public async Task Import_RowsThatSayHowTheyAreMeant_NeedNoGuess()
    {
        CtlResult result = await ImportAsync(
            """{"key":"a","value":"0xcafe","value_encoding":"text"}""" + "\n"
            + """{"key":"b","value":"0xcafe","value_encoding":"hex"}""" + "\n"
            + """{"key":"yw==","key_encoding":"base64","value":"text:","value_encoding":"text"}""" + "\n");

        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Equal("0xcafe"u8.ToArray(), _ctl.Data["a"]);
        Assert.Equal([0xca, 0xfe], _ctl.Data["b"]);
        Assert.Equal([0xcb], _ctl.Data.Rows()[^1].Key);
        CtlResult unknown = await ImportAsync("""{"key":"a","value":"1","value_encoding":"rot13"}""" + "\n");
        Assert.Contains("rows:1: 'rot13' is not an encoding", unknown.Error, StringComparison.Ordinal);
    }

    /// <summary>Whatever get and scan print as JSON, import takes back as the same bytes.</summary>
    [Fact]
    [Seeded]
    public async Task Import_OfWhatScanPrintsAsJson_IsTheSameData()
    {
        ulong seed = TestVariables.Seed();
        var random = new Kv.Base.DeterministicRandom(seed);
        for (int i = 0; i < 2_000; i++)
        {
            _ctl.Data.Set(
                [(byte)'k', .. RandomRows.Bytes(random, lengthMax: 20)], RandomRows.Bytes(random, lengthMax: 40));
        }

        var other = new CtlRun { Input = (await _ctl.RunAsync("scan", "-o", "json")).OutputBytes };
        CtlResult result = await other.RunAsync("import", "-");

        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Equal(_ctl.Data.Rows(), other.Data.Rows(), RowComparer.Instance);
    }

    /// <summary>
    /// What was found out holds for the rest of the file, also when its beginning is not looked at again.
    /// </summary>
    [Fact]
    public async Task Import_Resumed_KeepsWhatItFoundOut()
    {
        string checkpoint = Path.Combine(_folder, "checkpoint");
        string rows = Row("a", "0xabc");
        Assert.Equal(0, (await ImportAsync(rows, "--resume", checkpoint)).ExitCode);

        CtlResult result = await ImportAsync(rows + Row("b", Address), "--resume", checkpoint);

        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.Equal(Address, Encoding.UTF8.GetString(_ctl.Data["b"]!));
    }

    [Theory]
    [InlineData("")]
    [InlineData("-3.5")]
    [InlineData("--verbose --port=80")]
    [InlineData("ends with a blank ")]
    [InlineData(Address)]
    [InlineData("text:x")]
    [InlineData("two\nlines")]
    public async Task Get_AsJson_HoldsTheValueItself(string value)
    {
        _ctl.Data["k"] = Encoding.UTF8.GetBytes(value);

        Assert.Equal(value, Value((await _ctl.RunAsync("get", "k", "-o", "json")).Output));
        Assert.Equal(value, Value((await _ctl.RunAsync("scan", "-o", "json")).Output));
        Assert.Equal(value, Value((await _ctl.RunAsync("get", "k", "--revision", "-o", "json")).Output));
        Assert.Equal(value, Value((await _ctl.RunAsync("getput", "k", "next", "-o", "json")).Output));
    }

    [Fact]
    public async Task Get_AsJson_NamesBytesThatAreNoText()
    {
        _ctl.Data["k"] = [0x00, 0xff];

        Assert.Equal(
            """{"key":"k","value":"0x00ff","value_encoding":"hex"}""" + "\n",
            (await _ctl.RunAsync("get", "k", "-o", "json")).Output);
    }

    private static string Value(string json)
    {
        using var document = System.Text.Json.JsonDocument.Parse(json);
        System.Text.Json.JsonElement row = document.RootElement;
        return (row.ValueKind == System.Text.Json.JsonValueKind.Array ? row[0] : row).GetProperty("value").GetString()!;
    }

    private static string Row(string key, string value) => $$"""{"key":"{{key}}","value":"{{value}}"}""" + "\n";

    private async Task<CtlResult> ImportAsync(string rows, params string[] more)
    {
        string path = Path.Combine(_folder, "rows");
        await File.WriteAllTextAsync(path, rows, TestContext.Current.CancellationToken);
        return await _ctl.RunAsync(["import", path, .. more]);
    }
}
