using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Kv.Store.Access;

namespace Kv.Server.Tests;

public sealed class IdleSettingsTests
{
    [Theory]
    [InlineData("tls.clients=open raft.leaseMs=800 data=d access.staleMaxMs=0", "")]
    [InlineData("tls.clients=optional tls.peerHosts=a", "tls.clients tls.peerHosts")]
    [InlineData("tls.certificate=c tls.ca=a listen.allowPlaintext=true", "listen.allowPlaintext")]
    [InlineData("access.auditFile=a access.staleMaxMs=9000", "access.auditFile access.staleMaxMs")]
    [InlineData("cluster.join=a:1 cluster.initialSplitKeys=m", "cluster.initialSplitKeys")]
    [InlineData("cluster.founders=a:1 cluster.founding=auto", "cluster.founding")]
    [InlineData("raft.leaseMs=700 raft.leaseDriftMs=50", "raft.leaseDriftMs raft.leaseMs")]
    [InlineData("engine=memory data=d", "data")]
    [InlineData("cluster.founders=a:1 cluster.founding=wait", "cluster.founding")]
    [InlineData("cluster.initialSplitKeys=g", "")]
    [InlineData("cluster.initialSplitKeys=g,h", "cluster.initialSplitKeys")]
    [InlineData("log.keptBytes=900GiB", "log.keptBytes")]
    public void SettingsWithoutEffect_AreNamed(string settings, string idle)
    {
        ServerOptions options = OptionsReader.Read(
            CommandLine.Parse([.. settings.Split(' ').Select(one => $"--set={one}")]),
            new System.Collections.Hashtable());
        var identity = new IdentityRecord { LeaseMs = 800, LeaseDriftMs = 100 };
        var plan = new FoundingPlan();
        plan.Regions.Add(new Protocol.V1.Region { StartKey = ByteString.CopyFrom(KeySpace.ToInternal("g"u8)) });

        IEnumerable<(string Key, string Why)> found =
            IdleSettings.Find(options, identity, new LocalPolicy().Current, plan);

        Assert.Equal(idle, string.Join(' ', found.Select(one => one.Key)));
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", "ca.crt", true, false)]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/json", true, true)]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "http://collector", true, true)]
    [InlineData("OTEL_EXPORTER_OTLP_TIMEOUT", "5s", true, true)]
    [InlineData("OTEL_TRACES_SAMPLER", "parentbased_traceidratio", true, false)]
    [InlineData("OTEL_TRACES_EXPORTER", "zipkin", false, true)]
    [InlineData("OTEL_SERVICE_NAME", "shop", false, true)]
    [InlineData("OTEL_LOGS_EXPORTER", "none", false, false)]
    [InlineData("PATH", "/bin", false, false)]
    [InlineData("OTEL_BSP_MAX_QUEUE_SIZE", "0", true, true)]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "a=b,c", true, true)]
    public void OtelVariablesWithoutEffect_AreNamed(string name, string value, bool exports, bool isIdle) =>
        Assert.Equal(isIdle, OtelVariables.WhyIdle(name, value, exports) is not null);

    [Theory]
    [InlineData("TRACES_SAMPLER_ARG", "TRACES_SAMPLER", "always_on", true)]
    [InlineData("TRACES_SAMPLER_ARG", "TRACES_SAMPLER", "traceidratio", false)]
    [InlineData("EXPORTER_OTLP_CERTIFICATE", "EXPORTER_OTLP_ENDPOINT", "http://collector", true)]
    [InlineData("EXPORTER_OTLP_CERTIFICATE", "EXPORTER_OTLP_TRACES_ENDPOINT", "https://collector", false)]
    [InlineData("EXPORTER_OTLP_CLIENT_KEY", "EXPORTER_OTLP_ENDPOINT", "https://collector", true)]
    public void OtelVariablesThatAnotherDefeats_AreNamed(string name, string other, string value, bool isIdle) =>
        Assert.Equal(
            isIdle, OtelVariables.WhyIdleBeside($"OTEL_{name}", one => one == $"OTEL_{other}" ? value : null) != null);

    [Fact]
    public void Help_HasTheDefaultOfEverySetting()
    {
        string[] lines = [.. OptionsReader.Help().Split(Environment.NewLine).Where(line => line.Contains("default: "))];

        Assert.Equal(SettingTable.All.Count, lines.Length);
        Assert.Contains(lines, line => line.Contains("KV_STOP_DRAINMS") && line.EndsWith("default: 5 s"));
    }
}
