using System.Text;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests;

/// <summary>Input is stored as it was meant, or kvctl says why not.</summary>
public sealed class MistakenInputTests
{
    private readonly CtlRun _ctl = new();

    [Theory]
    [InlineData("--dry-run", "put", "k", "--dry-run")]
    [InlineData("--tll=5s", "put", "k", "--tll=5s")]
    [InlineData("-dry-run", "append", "k", "-dry-run")]
    [InlineData("-y", "put", "-y", "k")]
    [InlineData("\u2013force", "getput", "k", "\u2013force")]
    [InlineData("--al", "delete-range", "--prefix", "--al")]
    [InlineData("--wiat", "lock", "k", "--wiat", "5s", "--", "true")]
    public async Task UnknownOption_IsNotTakenAsKeyOrValue(string option, params string[] args)
    {
        _ctl.Data["k"] = [1];

        (await _ctl.RunAsync(args)).FailedWith(2, $"text:{option}");

        Assert.Equal([1], _ctl.Data["k"]);
    }

    [Theory]
    [InlineData("-3.5", "-3.5")]
    [InlineData("-Xmx2g", "-Xmx2g")]
    [InlineData("--a --b", "--a --b")]
    [InlineData("-----BEGIN", "-----BEGIN")]
    [InlineData("--x", "text:--x")]
    [InlineData("--x", "--", "--x")]
    public async Task Value_ThatOnlyBeginsWithAHyphen_IsStored(string stored, params string[] args)
    {
        Assert.Equal(0, (await _ctl.RunAsync(["put", "k", .. args])).ExitCode);
        Assert.Equal(stored, Text("k"));
    }

    [Theory]
    [InlineData("put \"a b\" open", "0x612062")]
    [InlineData("delete 'a b'", "0x612062")]
    [InlineData("put city/\"New York\" open", "cannot be quoted")]
    public async Task Txn_QuotedKey_IsRejected(string line, string advice)
    {
        _ctl.Input = Encoding.UTF8.GetBytes(line);

        (await _ctl.RunAsync("txn", "-")).FailedWith(2, "line 1", advice);
    }

    [Fact]
    public void Txn_Tab_SeparatesKeyAndValue()
    {
        var line = Kv.Ctl.Transfer.TransactionLine.Parse("put\tBern\t\"closed\" for now")!;

        Assert.Equal(
            ("Bern", "\"closed\" for now"), (Encoding.UTF8.GetString(line.Key), Encoding.UTF8.GetString(line.Value)));
    }

    [Theory]
    [InlineData("key, value\nk, 12\n", "12", "")]
    [InlineData("key, value\nk, \"1,\n2\"\n", "1,\n2", "")]
    [InlineData("key,value\nk,\" 12\"\n", " 12", "")]
    [InlineData("key,value\nk, 12\n", " 12", "space")]
    [InlineData("""{"key":"k","value":"v","expires":"2020-01-01T00:00:00Z"}""", null, "1 row that had expired")]
    [InlineData("""{"key":"k","value":"v","expires":"2090-01-01 10:00"}""", "v", "no time zone")]
    public async Task Import_RowThatMayBeMeantOtherwise_IsNamed(string rows, string? stored, string warning)
    {
        _ctl.Input = Encoding.UTF8.GetBytes(rows);

        CtlResult result = await _ctl.RunAsync("import", "-");

        Assert.Equal((0, stored, warning.Length > 0), (result.ExitCode, Text("k"), result.Error.Length > 0));
        Assert.Contains(warning, result.Error, StringComparison.Ordinal);
        Assert.StartsWith(stored is null ? "imported\t0" : "imported\t1", result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("01/02/2090", "not a time such as")]
    [InlineData("12:00", "not a time such as")]
    [InlineData("9999-01-01T00:00:00Z", "100 years")]
    public async Task Import_BadExpiry_IsBadInADryRunToo(string expires, string reason)
    {
        _ctl.Input = Encoding.UTF8.GetBytes($$"""{"key":"k","value":"v","expires":"{{expires}}"}""");

        foreach (string[] args in (string[][])[["import", "-"], ["import", "-", "--dry-run"]])
        {
            CtlResult result = await _ctl.RunAsync(args);
            Assert.Equal(1, result.ExitCode);
            Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("/ is a directory", "txn", "/")]
    [InlineData("/ is a directory", "export", "/")]
    [InlineData("/ is a directory", "put", "k", "--file", "/")]
    [InlineData("name of a file is empty", "import", "")]
    public async Task File_ThatCannotBeUsed_IsReportedWithItsCause(string cause, params string[] args) =>
        (await _ctl.RunAsync(args)).FailedWith(1, OperatingSystem.IsWindows() ? cause.TrimStart('/') : cause);

    [Fact]
    public async Task Import_TextThatBreaksOffInItsFirstLine_IsNoDefect()
    {
        _ctl.Input = [0xff, 0xfe, (byte)'k', 0, (byte)'e'];

        CtlResult result = await _ctl.RunAsync("import", "-");

        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith("kvctl: standard input is corrupt", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Backup_OnAFullDisk_IsNoDefect() => Assert.StartsWith(
        "/b/rows cannot be written: the disk is full",
        CtlFailures.Explain(new Kv.Engine.Files.StorageException("/b/rows", "backup.write", "ENOSPC")).Message,
        StringComparison.Ordinal);

    private string? Text(string key) => _ctl.Data[key] is { } value ? Encoding.UTF8.GetString(value) : null;
}
