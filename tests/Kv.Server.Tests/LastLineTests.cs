using Kv.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tests;

public sealed class LastLineTests
{
    [Fact]
    public void ReasonOfAStop_StaysTheLastLine_ThoughOtherThreadsGoOn()
    {
        using var written = new StringWriter();
        using (var output = new LogOutput(written, TimeSpan.FromSeconds(60)))
        {
            using var loggers =
                new StderrLoggerProvider(output, LogLevel.Information, asJson: false, TimeProvider.System);
            loggers.CreateLogger("transport").LogError("cannot reach store 1");
            loggers.CreateLogger("server").LogCritical("stopped: the folder is an older copy");
            loggers.CreateLogger("transport").LogError("cannot reach store 2");
        }

        Assert.Collection(
            written.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries),
            static line => Assert.EndsWith("cannot reach store 1", line, StringComparison.Ordinal),
            static line => Assert.EndsWith("an older copy", line, StringComparison.Ordinal));
    }
}
