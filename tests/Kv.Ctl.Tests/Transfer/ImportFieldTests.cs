using System.Text;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>Files of other programs: with a title, and with their own columns or properties.</summary>
public sealed class ImportFieldTests
{
    private static readonly string[] Named = ["--key-field", "SKU", "--value-field", "price"];

    private readonly CtlRun _ctl = new();

    [Theory]
    [InlineData("Prices\nkey,value\n", "skipped 1 line above the header, from 'Prices'")]
    [InlineData("\ufeffPrices of 5\" disks,\r\n;\r\n\r\nKey,Value\r\n", "skipped 2 lines")]
    [InlineData("sep=,\n[Draft] Prices\nkey,value\n", "from '[Draft] Prices'")]
    [InlineData("[Draft] Prices\nkey,value\n", "from '[Draft] Prices'")]
    public async Task TitleAboveTheHeader_IsSkipped_AndNamed(string head, string warning)
    {
        CtlResult result = await ImportAsync(head + "a,1\nb,2\n");

        Assert.Equal(0, result.ExitCode);
        Assert.Contains(warning, result.Error, StringComparison.Ordinal);
        Assert.Equal(["a=1", "b=2"], Rows());
    }

    [Fact]
    public async Task RowAboveTheHeader_AsInASortedFile_IsNoTitle()
    {
        (await ImportAsync("a,1\nkey,value\nz,2\n")).FailedWith(1, "'a,1' is above the header");
        Assert.Empty(Rows());
    }

    [Fact]
    public async Task BadRowBelowATitle_IsNamedByItsLine() => Assert.Contains(
        "input:5: it has more columns", (await ImportAsync("Prices\n\nkey,value\na,1\nb,2,3\n")).Error);

    [Theory]
    [InlineData("Prices\nname;Sku;Price;value\nAnn;0x61;1.50;x\n;7;[1, 2];\n")]
    [InlineData("""{"sku":"0x61","tags":{"price":0},"price":1.50}""" + "\n" + """{"price":[1, 2],"SKU":7,"key":1}""")]
    [InlineData("""[{"sku":"0x61","price":"1.50","note":"soon"},{"sku":"7","price":[1, 2]}]""")]
    public async Task NamedFields_AreImported_AndTheOthersLeftOut(string text)
    {
        Assert.Equal(0, (await ImportAsync(text, Named)).ExitCode);
        Assert.Equal(["0x61=1.50", "7=[1, 2]"], Rows());
    }

    [Theory]
    [InlineData("text")]
    [InlineData("kvctl")]
    public async Task NamedFields_KeepTheEncodingsThatAnExportNames(string notation)
    {
        const string Text = """
            {"key":"0x61","key_encoding":"text","value":"0x62","value_encoding":"hex","expires":"2001-01-01T00:00:00Z"}
            """;

        Assert.Equal(0, (await ImportAsync(Text, "--key-field", "key", "--drop-ttl", "--notation", notation)).ExitCode);
        Assert.Equal(["0x61=b"], Rows());
    }

    [Theory]
    [InlineData("""{"sku":"a"}""", "\"price\" is missing")]
    [InlineData("""{"sku":"a","price":null}""", "\"price\" is null")]
    [InlineData("""{"sku":"a","Sku":"b","price":1}""", "\"Sku\" twice")]
    [InlineData("""{"sku":"a","price":1} x""", "not JSON")]
    [InlineData("sku,cost\na,1\n", "'SKU' and 'price'")]
    public async Task RowWithoutItsNamedFields_SaysWhy(string text, string reason)
    {
        CtlResult result = await ImportAsync(text, Named);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.Empty(Rows());
    }

    [Fact]
    public async Task FurtherColumn_IsLeftOutOnlyWithAnOption()
    {
        const string Text = "key,value,ttl\na,1,60\n";

        (await ImportAsync(Text)).FailedWith(1, "column 'ttl'", "--key-field");
        (await ImportAsync(Text, "--key-field", "key")).FailedWith(1, "input:2: 'ttl'", "--drop-ttl");
        Assert.Empty(Rows());
        Assert.Equal(0, (await ImportAsync(Text, "--key-field", "key", "--drop-ttl")).ExitCode);
        Assert.Equal(["a=1"], Rows());
    }

    [Theory]
    [InlineData("105", 105)]
    [InlineData("\"105\"", 105)]
    [InlineData("105.0", 105)]
    [InlineData("9007199254740993.0", 9007199254740993)]
    [InlineData("105.5", 0)]
    [InlineData("\"105.000\"", 0)]
    [InlineData("-1", 0)]
    public async Task Sequence_IsAWholeNumberInAnyUsualForm(string number, long expected)
    {
        CtlResult result = await ImportAsync($$"""{"key":"s","sequence":{{number}}}""");

        Assert.Equal(expected == 0 ? 1 : 0, result.ExitCode);
        Assert.Equal($"next\t{expected}\n", (await _ctl.RunAsync("sequence", "get", "s")).Output);
    }

    [Theory]
    [InlineData("""{"key":"a","if":{"revision":"7"}}""", "\"value\" is missing")]
    [InlineData("""{"key":"a","sequence":1,"if":{"revision":"7"}}""", "\"value\" is missing")]
    [InlineData("""{"key":"a","delete":true}""", "needs \"if\"")]
    [InlineData("""{"key":"a","value":"","delete":true,"if":{"revision":"7"}}""", "no \"value\"")]
    [InlineData("""{"key":"a","value":"","if":{"revision":7}}""", "is neither")]
    [InlineData("""{"key":"a","value":"","if":{}}""", "is neither")]
    [InlineData("""{"key":"a","value":"","if":{"revision":"7","absent_since":"7"}}""", "is neither")]
    public async Task RowWithAnUnclearConditionOrDelete_IsBad(string text, string reason)
    {
        CtlResult result = await ImportAsync(text);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.Empty(Rows());
    }

    private Task<CtlResult> ImportAsync(string text, params string[] more)
    {
        _ctl.Input = Encoding.UTF8.GetBytes(text);
        return _ctl.RunAsync(["import", "-", .. more]);
    }

    private IEnumerable<string> Rows() =>
        _ctl.Data.Rows().Select(row => $"{Encoding.UTF8.GetString(row.Key)}={Encoding.UTF8.GetString(row.Value)}");
}
