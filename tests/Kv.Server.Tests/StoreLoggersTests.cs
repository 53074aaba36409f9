using Kv.Server.Logging;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class StoreLoggersTests
{
    [Fact]
    public void RangeDeletes_AreWrittenAtLevelError_AndDisplaceNoOtherEvent()
    {
        using var text = new StringWriter();
        var output = new LogOutput(text, TimeSpan.FromSeconds(60));
        using var lines = new LoggerFactory(
            [new StderrLoggerProvider(output, LogLevel.Trace, asJson: false, TimeProvider.System)]);
        using var loggers = new StoreLoggers(lines, LogLevel.Error, TimeProvider.System);
        ILogger log = loggers.CreateLogger("access");

        log.LogWarning("first");
        for (int i = 0; i < 1_100; i++)
        {
            log.LogInformation(2040, "{Caller} asks to delete the range {Range}", "ann", "a to b");
        }

        output.Dispose();
        Assert.Equal("first", loggers.LastEvents(100).First().Text);
        Assert.Contains("ann asks to delete the range a to b", text.ToString());
        Assert.DoesNotContain("first", text.ToString());
    }

    [Theory]
    [InlineData("done", "Split: done")]
    [InlineData("the key secret is outside", "Split: failed")]
    public void Event_SaysWhetherACallFailed(string outcome, string expected)
    {
        using var loggers = new StoreLoggers(NullLoggerFactory.Instance, LogLevel.Error, TimeProvider.System);

        loggers.CreateLogger("admin").LogInformation("{Call}: {Outcome}", "Split", outcome);

        Assert.Equal(expected, loggers.LastEvents(1).Single().Text);
    }
}
