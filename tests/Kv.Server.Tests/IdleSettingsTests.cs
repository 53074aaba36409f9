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
    public void SettingsWithoutEffect_AreNamed(string settings, string idle)
    {
        ServerOptions options = OptionsReader.Read(
            CommandLine.Parse([.. settings.Split(' ').Select(one => $"--set={one}")]),
            new System.Collections.Hashtable());
        var identity = new IdentityRecord { LeaseMs = 800, LeaseDriftMs = 100 };

        IEnumerable<(string Key, string Why)> found = IdleSettings.Find(options, identity, new LocalPolicy().Current);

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
    public void OtelVariablesWithoutEffect_AreNamed(string name, string value, bool exports, bool isIdle) =>
        Assert.Equal(isIdle, OtelVariables.WhyIdle(name, value, exports) is not null);
}
