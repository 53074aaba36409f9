using Kv.Client;

namespace Kv.Cluster.Tests.Standby;

/// <summary>Three stores with a CA of their own, and the users admin, standby and app.</summary>
internal sealed class SecureSite(TestCluster cluster, string folder) : IAsyncDisposable
{
    public TestCluster Cluster => cluster;

    public string Seeds => string.Join(',', cluster.Seeds);

    public string Ca => $"{folder}/ca.crt";

    /// <summary>The options that name this site as the primary, for the user of the services.</summary>
    public string[] AsPrimary => AsPrimaryOf("standby");

    public KvSiteOptions ForApplication =>
        new() { Seeds = cluster.Seeds, Tls = new KvTlsOptions { CaFile = Ca }, TokenFile = TokenOf("app") };

    public static async Task<SecureSite> StartAsync(string folder)
    {
        foreach (string[] kind in (string[][])[["ca"], ["store", "127.0.0.1"]])
        {
            (await Kvctl.RunAsync(["127.0.0.1:1"], ["cert", .. kind, "--dir", folder])).Succeeded();
        }

        (string ca, string store) = ($"{folder}/ca.crt", $"{folder}/127.0.0.1");
        TestCluster cluster =
            TestCluster.Prepare(3, "--tls-ca", ca, "--tls-cert", $"{store}.crt", "--tls-key", $"{store}.key");
        cluster.Cluster.Tls = new KvTlsOptions { CaFile = ca };
        await cluster.FoundAsync(regions: 4);
        var site = new SecureSite(cluster, folder);
        (await Kvctl.RunAsync(cluster.Seeds, "role", "grant", "writer", "write", "--all", "--ca", ca)).Succeeded();
        foreach (string[] user in (string[][])[["admin", "admin"], ["app", "writer"], ["standby", "writer", "backup"]])
        {
            string[] roles = [.. user.Skip(1).SelectMany(role => new[] { "--role", role })];
            KvctlResult added = await Kvctl.RunAsync(cluster.Seeds, ["user", "add", user[0], .. roles, "--ca", ca]);
            await File.WriteAllTextAsync(site.TokenOf(user[0]), added.Succeeded().Output);
        }

        (await Kvctl.RunAsync(cluster.Seeds, ["access", "mode", "on", .. site.As("admin")])).Succeeded();
        return site;
    }

    public string TokenOf(string user) => $"{folder}/{user}.token";

    public string[] As(string user) => ["--ca", Ca, "--token-file", TokenOf(user)];

    public string[] AsPrimaryOf(string user) =>
        ["--primary", Seeds, "--primary-ca", Ca, "--primary-token-file", TokenOf(user)];

    /// <summary>Runs a subcommand of kvctl standby as the administrator.</summary>
    public Task<KvctlResult> RunAsync(params string[] words) =>
        KvctlProcess.RunAsync(cluster.Seeds, ["standby", .. words, .. As("admin")]);

    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}
