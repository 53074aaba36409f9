using System.Text;
using Kv.Ctl.Tests.Fakes;
using Kv.Recovery.Text;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>
/// Text of other tools stays text, and what kvctl exported comes back as the same bytes; a row that could be either
/// stops the import.
/// </summary>
public sealed class ImportNotationTests : IDisposable
{
    private const string Address = "0x52908400098527886E0F7030069857D2E4169EE7";

    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-notation-").FullName;
    private readonly CtlRun _ctl = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(Address)]
    [InlineData("b64:aGVsbG8=")]
    [InlineData("text:hello")]
    public async Task Import_RowThatCouldBeEither_StopsIt_UntilTheNotationIsGiven(string value)
    {
        string rows = Row("a", "plain") + Row("b", value) + Row("c", "plain");

        (await ImportAsync(rows, "--dry-run")).FailedWith(1, $"rows:2: '{value}'");
        (await ImportAsync(rows)).FailedWith(1, $"rows:2: '{value}'", "--notation kvctl", "--notation text");
        Assert.Equal("a"u8.ToArray(), Assert.Single(_ctl.Data.Rows()).Key);

        Assert.Equal(0, (await ImportAsync(rows, "--notation", "text")).ExitCode);
        Assert.Equal(value, Encoding.UTF8.GetString(_ctl.Data["b"]!));
        Assert.Equal(0, (await ImportAsync(rows, "--notation", "kvctl")).ExitCode);
        Assert.Equal(ByteText.Parse(value), _ctl.Data["b"]);
    }

    [Fact]
    public async Task Import_OfAnExport_IsTheSameBytes_InEveryNotation()
    {
        _ctl.Data.Set([0xff], [0xca, 0xfe]);
        foreach (string text in (string[])["0xcafe", "text:x", "b64:", "-3.5", " blank"])
        {
            _ctl.Data[text] = Encoding.UTF8.GetBytes(text);
        }

        byte[] exported = (await _ctl.RunAsync("export", "-")).OutputBytes;
        foreach (string[] options in (string[][])[[], ["--notation", "text"], ["--notation", "kvctl"]])
        {
            var other = new CtlRun { Input = exported };
            CtlResult result = await other.RunAsync(["import", "-", .. options]);

            Assert.Equal(("", 0), (result.Error, result.ExitCode));
            Assert.Equal(_ctl.Data.Rows(), other.Data.Rows(), RowComparer.Instance);
        }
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

    [Fact]
    public async Task Import_StoppedAtSuchARow_IsResumedWithTheNotation()
    {
        string checkpoint = Path.Combine(_folder, "checkpoint");
        string rows = string.Concat(Enumerable.Range(0, 1_000).Select(i => Row($"a{i}", "v"))) + Row("b", "0xff");
        (await ImportAsync(rows, "--resume", checkpoint)).FailedWith(1, "rows:1001:");

        CtlResult result = await ImportAsync(rows, "--resume", checkpoint, "--notation", "kvctl");

        Assert.Equal(("", 0, 1_001), (result.Error, result.ExitCode, _ctl.Data.Count));
        Assert.DoesNotContain("resumed_line\t0", result.Output, StringComparison.Ordinal);
        Assert.Equal([0xff], _ctl.Data["b"]);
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
