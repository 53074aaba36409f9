using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Foreign;

[Long]
public sealed class LargeRevisionTests
{
    private const string JavaScript = """
        const { equal, ok } = require('assert/strict');
        const { execFileSync, spawn } = require('child_process');
        const send = (method, path, body) =>
          fetch(`${process.env.KVAPI}/${path}`, { method, body: JSON.stringify(body) });
        const json = async (...request) => (await send(...request)).json();
        const run = (...words) => JSON.parse(execFileSync(kvctl, [...words, '-o', 'json']));
        const check = async fields =>
          (await send('POST', 'transact', { operations: [{ op: 'check', key: 'n', ...fields }] })).status;
        const firstPut = async stream => {
          let text = '';
          for await (const bytes of stream) {
            const put = (text += Buffer.from(bytes)).match(/{"kind":"put".*?}/);
            if (put) return JSON.parse(put[0]);
          }
        };
        const current = async () => JSON.parse((await send('GET', 'keys/n')).headers.get('etag'));
        (async () => {
          const added = await json('POST', 'add/n');
          const revision = await current();
          ok(BigInt(revision) > 2n ** 53n);
          equal(await check({ revision }), 204);
          equal(await check({ revision_string: revision }), 204);
          equal(await check({ revision_string: `${BigInt(revision) + 1n}` }), 412);
          equal(await check({ revision, revision_string: revision }), 400);
          for (const bad of ['', '0', '-1', '1.5', '1e3', revision + '0', '9'.repeat(20), true, [1]]) {
            equal(await check({ revision: bad }), 400);
          }

          const watch = spawn(kvctl, ['watch', '--prefix', 'n', '-o', 'json']);
          for (const row of [
            added,
            await firstPut(watch.stdout).finally(() => watch.kill()),
            await firstPut((await send('GET', 'watch?prefix=n')).body),
            (await json('GET', 'scan?prefix=n')).rows[0],
            (await json('POST', 'multi-get', { keys: ['n'] })).rows[0],
            run('get', 'n', '--revision')[0],
            run('getput', 'n', '2'),
          ]) {
            equal(row.revision_string, revision);
            equal(row.revision, Number(revision));
          }

          equal(run('put', 'n', '3', '--expect-revision', await current()).revision_string, await current());
        })();
        """;

    [Fact]
    public async Task JavaScriptAndScripts_AfterARestore_KeepExactRevisionsAndTokens()
    {
        Tools.Require("curl", "node");
        using var folder = new TemporaryFolder();
        await using TestCluster lost = await TestCluster.StartAsync(stores: 1, regions: 1, Examples.WithApi);
        await using TestCluster restored = await TestCluster.StartAsync(stores: 1, regions: 1, Examples.WithApi);
        (await Kvctl.RunAsync(lost.Seeds, "put", "a", "1")).Succeeded();
        (await Kvctl.RunAsync(lost.Seeds, "backup", folder["backup"])).Succeeded();
        (await Kvctl.RunAsync(restored.Seeds, "restore", folder["backup"])).Succeeded();

        await Examples.RunAsync("js", $"const kvctl = '{Programs.KvCtl}';\n{JavaScript}", restored.Stores);
        foreach ((string language, string code) in Examples.Of("docs/clients/http.md"))
        {
            await Examples.CheckAsync(language, code, lost.Stores[0]);
            await Examples.CheckAsync(language, code, restored.Stores[0]);
        }
    }
}
