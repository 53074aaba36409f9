using Kv.Recovery.Text;

namespace Kv.Ctl.Tests.Text;

public sealed class TimeTextTests
{
    private static readonly DateTimeOffset Moment = new(2027, 1, 5, 14, 7, 30, TimeSpan.Zero);

    [Theory]
    [InlineData("2027-01-05T14:07:30Z", 0)]
    [InlineData("2027-01-05t14:07:30z", 0)]
    [InlineData("2027-01-05T14:07Z", -300_000_000)]
    [InlineData("2027-01-05T14:07:30.123456789Z", 1_234_567)]
    [InlineData("2027-01-05 14:07:30.123456789+00:00", 1_234_567)]
    [InlineData("2027-01-05T14:07:30,123456789+00:00", 1_234_567)]
    [InlineData("2027-01-05 14:07:30.123456+00", 1_234_560)]
    [InlineData("2027-01-05 15:07:30,123 +0100", 1_230_000)]
    [InlineData("2027-01-05T09:07:30-05:00", 0)]
    [InlineData("2027-01-05T09:07:30-0500", 0)]
    [InlineData("2027-01-05 09:07:30-05", 0)]
    [InlineData("2027-01-05 19:37:30 +0530 IST", 0)]
    [InlineData("2027-01-05 09:07:30.5 -0500 EST", 5_000_000)]
    [InlineData("2027-01-05 14:07:30 UTC", 0)]
    [InlineData("2027/01/05 14:07:30 GMT", 0)]
    [InlineData("20270105T140730Z", 0)]
    [InlineData("Tue 2027-01-05 14:07:30 UTC", 0)]
    [InlineData("Tue Jan  5 14:07:30 UTC 2027", 0)]
    [InlineData("Tue Jan  5 02:07:30 PM UTC 2027", 0)]
    [InlineData("Tue Jan 5 15:07:30 2027 +0100", 0)]
    [InlineData("Tue, 05 Jan 2027 15:07:30 +0100", 0)]
    [InlineData("Tue Jan 05 2027 15:07:30 GMT+0100 (Central European Standard Time)", 0)]
    [InlineData("[05/Jan/2027:15:07:30 +0100]", 0)]
    [InlineData("@1799158050", 0)]
    [InlineData("1799158050500", 5_009_999)]
    [InlineData("1799158050.5", 5_000_000)]
    public void Time_AsAToolPrintsIt_IsRead(string text, long ticks) =>
        Assert.Equal(Moment.AddTicks(ticks), TimeText.Parse(text));

    [Theory]
    [InlineData("2027-01-05T14:07:30", "not a time with a zone")]
    [InlineData("2027-01-05", "not a time with a zone")]
    [InlineData("Jan 5 14:07:30", "not a time with a zone")]
    [InlineData("", "not a time with a zone")]
    [InlineData("2027-01-05 15:07:30 CET", "ambiguous")]
    [InlineData("2027-02-30T14:07Z", "no valid date")]
    [InlineData("05/01/2027 14:07 UTC", "no valid date")]
    [InlineData("2027-01-05T14:07+99:00", "no valid date")]
    public void Time_ThatCouldBeMisread_IsRejectedWithItsCause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<FormatException>(() => TimeText.Parse(text)).Message);
}
