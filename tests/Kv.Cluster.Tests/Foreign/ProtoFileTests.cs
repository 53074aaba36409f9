using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Foreign;

[Long]
public sealed class ProtoFileTests
{
    [Fact]
    public async Task PublicFiles_GenerateGoAndJava_WithoutFurtherOptions()
    {
        using var folder = new TemporaryFolder();

        await Tools.RunAsync("bash", "-ec", $"""
            cd src/Kv.Protocol/proto
            protoc --go_out='{folder.Path}' --java_out='{folder.Path}' kv/v1/*.proto
            """);

        Assert.Single(Directory.GetFiles(folder.Path, "kv.pb.go", SearchOption.AllDirectories));
        Assert.Single(Directory.GetFiles(folder.Path, "KvOuterClass.java", SearchOption.AllDirectories));
    }
}
