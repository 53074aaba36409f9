using Kv.Recovery.Text;

namespace Kv.Ctl.Tests.Text;

public sealed class TimeTextTests
{
    private static readonly DateTimeOffset Moment = new(2027, 1, 5, 14, 7, 30, TimeSpan.Zero);

    [Theory]
    [InlineData("2027-01-05T14:07:30Z", 0)]
    [InlineData("2027-01-05t14:07:30z", 0)]
    [InlineData("2027-01-05T14:07Z", -300_000_000)]
    [InlineData("2027-01-05T14:07:30.123456712Z", 1_234_567)]
    [InlineData("2027-01-05 14:07:30.123456712+00:00", 1_234_567)]
    [InlineData("2027-01-05T14:07:30,123456712+00:00", 1_234_567)]
    [InlineData("2027-01-05 14:07:30.123456+00", 1_234_560)]
    [InlineData("2027-01-05 15:07:30,123 +0100", 1_230_000)]
    [InlineData("2027-01-05T09:07:30-05:00", 0)]
    [InlineData("2027-01-05T09:07:30-0500", 0)]
    [InlineData("2027-01-05 09:07:30-05", 0)]
    [InlineData("2027-01-05 14:07:30 UTC", 0)]
    [InlineData("@1799158050", 0)]
    [InlineData("@1799158050.5", 5_000_000)]
    public void Time_WithAZone_IsRead(string text, long ticks) =>
        Assert.Equal(Moment.AddTicks(ticks), TimeText.Parse(text));

    [Theory]
    [InlineData("2027-01-05T14:07:30")]
    [InlineData("2027-01-05")]
    [InlineData("2027-01-05-09:07")]
    [InlineData("14:07Z")]
    [InlineData("")]
    [InlineData("2027-01-05 15:07:30 CET")]
    [InlineData("2027-02-30T14:07Z")]
    [InlineData("05/01/2027 14:07 UTC")]
    [InlineData("2027-01-05T14:07+99:00")]
    [InlineData("@1799158050500")]
    public void Time_ThatCouldBeMisread_IsRejected(string text) =>
        Assert.Contains("not a time with a zone", Assert.Throws<FormatException>(() => TimeText.Parse(text)).Message);

    [Theory]
    [InlineData("1799158050120")]
    [InlineData("@1799158050120")]
    public void UnixMilliseconds_AreRejected_WithTheirFormInSeconds(string text) =>
        Assert.EndsWith("write @1799158050.120", Assert.Throws<FormatException>(() => TimeText.Parse(text)).Message);
}
