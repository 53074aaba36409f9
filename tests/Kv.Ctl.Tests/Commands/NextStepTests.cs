using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Placement.Balance;

namespace Kv.Ctl.Tests.Commands;

/// <summary>The commands that explanations name as the next step are commands of kvctl, with their options.</summary>
public sealed class NextStepTests
{
    [Fact]
    public async Task EveryNextStep_IsACommand()
    {
        int commands = 0;
        foreach (Reason reason in Enum.GetValues<Reason>())
        {
            string next = ReasonText.Next(new Why(reason)
            {
                Store = new StoreId(3),
                Region = new RegionId(7),
                Of = 16,
                Name = reason switch
                {
                    Reason.SchedulerOff => "placement.peerMovesMax",
                    Reason.SchedulerPaused => "balance-peers",
                    Reason.MajorityLost => "2,3",
                    _ => "disk=ssd",
                },
            });
            int at = next.IndexOf("kvctl ", StringComparison.Ordinal);
            if (at >= 0)
            {
                commands++;
                CtlResult result = await new CtlRun().RunAsync(next[at..].Split(' ')[1..]);
                Assert.True(result.ExitCode != ExitCode.Usage, $"{reason}: {next}: {result.Error}");
            }
        }

        Assert.InRange(commands, 10, int.MaxValue);
    }
}
