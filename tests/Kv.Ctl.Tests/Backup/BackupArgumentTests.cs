using Kv.Client;
using Kv.Ctl.Tests.Fakes;
using Kv.Recovery.Backup.Partial;

namespace Kv.Ctl.Tests.Backup;

public sealed class BackupArgumentTests
{
    private readonly CtlRun _ctl = new();

    [Theory]
    [InlineData("backup s3://bucket/kv")]
    [InlineData("backup sftp:user@127.0.0.1:/kv")]
    [InlineData("backup here --base gs://bucket/kv")]
    [InlineData("backup verify https://127.0.0.1:1/kv")]
    [InlineData("restore s3:https://127.0.0.1:1/kv")]
    [InlineData("delete-range --all --save s3://bucket/kv")]
    [InlineData("export s3://bucket/rows.jsonl")]
    [InlineData("import rows.jsonl --resume s3://bucket/checkpoint")]
    [InlineData("cert ca --dir s3://bucket/certs")]
    [InlineData("debug bundle sftp://127.0.0.1/bundle.zip")]
    [InlineData("watch --prefix a --cursor-file s3://bucket/cursor")]
    public async Task Url_InPlaceOfAPath_IsRejected(string line) =>
        (await _ctl.RunAsync(line.Split(' '))).FailedWith(ExitCode.Usage, "is a URL", "restic");

    [Fact]
    public async Task Url_AsAKeyOrValue_IsData()
    {
        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("put", "s3://key", "s3://value")).ExitCode);
        Assert.StartsWith("s3://value", (await _ctl.RunAsync("get", "s3://key")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("restore b --missing --replace", "one of the two")]
    [InlineData("restore b --to x", "--prefix too")]
    [InlineData("restore b --prefix a --to  --replace --yes", "is empty")]
    [InlineData("restore b --prefix  --replace --yes", "is empty")]
    [InlineData("restore b --yes", "confirms --replace")]
    [InlineData("restore b --prefix a --advance-sequences 5", "empty cluster")]
    [InlineData("restore b --at 2027-01-05T14:07", "with a zone")]
    [InlineData("restore b --at 05/01/2027", "with a zone")]
    [InlineData("backup b --base a --per-region", "one point in time")]
    [InlineData("delete-range --prefix a", "--save")]
    public async Task OptionsThatDoNotFit_AreRejected(string line, string cause) =>
        (await _ctl.RunAsync(line.Split(' '))).FailedWith(ExitCode.Usage, cause);

    [Theory]
    [InlineData("2027-01-05T14:07Z")]
    [InlineData("2027-01-05T15:07:30.5+01:00")]
    [InlineData("2027-01-05 14:07:30 UTC")]
    [InlineData("latest")]
    public async Task At_TakesTimesWithAZone(string time) =>
        (await _ctl.RunAsync("restore", "no-such-directory", "--at", time)).FailedWith(1, "is not a directory");

    [Fact]
    public void KeyThatHasExpiredSinceTheBackup_CountsAsAbsent()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddDays(1);
        var absent = new KvViewRow { Key = "a"u8.ToArray() };
        KvViewRow live = absent with { Value = "1"u8.ToArray() };
        KvViewRow expired = live with { Expires = now };

        Assert.Equal(ValueStep.None, RestoreStep.Decide(absent, expired, RestoreMode.Missing, now).Value);
        Assert.Equal(ValueStep.Delete, RestoreStep.Decide(live, expired, RestoreMode.Replace, now).Value);
    }
}
