using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

public sealed class SeedNameTests
{
    [Fact]
    public void Name_WhoseFirstMachineDoesNotServe_IsAskedAtTheNext()
    {
        const string Name = "kvstore:7400";
        var rig = new Rig(new KvClientOptions { Seeds = [Name] }) { Gone = Name };
        RoutesOperation lookup = rig.Submit(new RoutesOperation());
        ((IClientTransportSink)rig.Pump).OnSeedResolved(Name, machineCount: 2);

        rig.Reply(Name, new Response { Id = rig.ExpectSoon(Name).Id, Error = new() { NotReady = new() } });
        rig.AdvanceMs(200);

        Assert.True(lookup is { IsCompleted: true, Error: null });
        Assert.Equal(new SeedMachine(Name, Index: 1), SeedMachine.Parse(rig.SentMessages[^1].Address));
    }
}
