using Kv.Client;

namespace Kv.Cluster.Tests.Conformance;

/// <summary>
/// TLS with a client certificate, and a token file that is replaced. A driver takes kvctl's variables.
/// </summary>
internal sealed class CredentialsScenario(string[] command)
{
    public async Task RunAsync()
    {
        using var folder = new TemporaryFolder();
        foreach (string words in (string[])["ca", "store 127.0.0.1", "client app"])
        {
            await RunKvctlAsync([], $"cert {words} --dir {folder["certs"]}");
        }

        string ca = folder["certs/ca.crt"];
        (string store, string app) = (folder["certs/127.0.0.1"], folder["certs/app"]);
        await using var cluster = TestCluster.Prepare(
            1, "--tls-ca", ca, "--tls-cert", $"{store}.crt", "--tls-key", $"{store}.key", "--set",
            "tls.clients=certificate");
        cluster.Cluster.Tls = new KvTlsOptions { CaFile = ca, CertificateFile = $"{app}.crt", KeyFile = $"{app}.key" };
        await cluster.FoundAsync(regions: 1);
        string[] tls = [$"KVCTL_CA={ca}", $"KVCTL_CERT={app}.crt", $"KVCTL_KEY={app}.key"];
        string[] admin = [.. tls, $"KVCTL_SEEDS={cluster.Seeds[0]}"];
        await RunKvctlAsync(admin, "user add ops --role admin --certificate app --timeout 2m");
        foreach (string user in (string[])["first", "second"])
        {
            await RunKvctlAsync(admin, $"role grant {user} write --prefix {user}/");
            await RunKvctlAsync(admin, $"user add {user} --role {user} >{folder[user]}");
        }

        await RunKvctlAsync(admin, "access mode on");
        using Driver client =
            await Driver.StartAsync([.. tls, $"KVCTL_TOKEN_FILE={folder["first"]}", .. command], cluster.Seeds);
        await client.CallAsync("put", "first/key", "");
        await Wait.UntilAsync(async () =>
            await client.TryAsync("put", "second/key", "") is { Outcome: not "denied" } reply ? $"{reply}" : null);

        // As an editor on Windows saves it.
        File.WriteAllText(folder["first"], $"\uFEFF{File.ReadAllText(folder["second"]).Trim()}\r\n");
        await Wait.UntilAsync(async () =>
            await client.TryAsync("add", "second/n") is { Outcome: not "ok" } reply ? $"{reply}" : null);
        File.Delete(folder["first"]);
        await Task.Delay(TimeSpan.FromSeconds(1.5), TestContext.Current.CancellationToken);
        Assert.Equal("2", await client.CallAsync("add", "second/n"));
    }

    private static Task<string> RunKvctlAsync(string[] variables, string words) =>
        Monitoring.Tools.RunAsync("env", [.. variables, "sh", "-c", $"'{Programs.KvCtl}' {words}"]);
}
