// Owns the other user, who keeps doing small things in the flooded region, and the probes. None of it may fail.
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Headers;
using Kv.Client;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Overload;

internal sealed class Bystander : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan LockTtl = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stop = new();
    private readonly HttpClient _http = Flood.NewClient();
    private readonly ConcurrentQueue<(string Operation, double Ms)> _times = [];
    private readonly ConcurrentQueue<string> _faults = [];
    private readonly Dictionary<string, List<double>> _all = [];
    private readonly Task[] _loops;
    private int _turn;

    public Bystander(KvClient client, IReadOnlyList<LocalStoreProcess> stores, string? token)
    {
        _http.DefaultRequestHeaders.Authorization =
            token is null ? null : new AuthenticationHeaderValue("Bearer", token);
        string Url(string path) =>
            $"http://{stores[Interlocked.Increment(ref _turn) % stores.Count].Addresses.Http}{path}";
        IAsyncEnumerator<KvChanges> watch = client
            .WatchAsync(KvRange.Prefix("by/watched"), cancellationToken: _stop.Token).GetAsyncEnumerator(_stop.Token);
        ulong lease = 0;
        KvLock? held = null;
        _loops =
        [
            RepeatAsync("get", async () => await client.GetAsync("by/key"u8.ToArray(), _stop.Token)),
            RepeatAsync("put", async () => await client.PutAsync("by/key", "value", _stop.Token)),
            RepeatAsync("watch", async () =>
            {
                ulong revision = (await client.PutAsync("by/watched", "value", _stop.Token)).Revision;
                while (await watch.MoveNextAsync() && !watch.Current.Any(change => change.Revision >= revision))
                {
                }
            }),
            RepeatAsync("renewal", async () =>
            {
                held ??= await client.LockAsync("by/held", new KvLockOptions { TimeToLive = LockTtl }, _stop.Token);
                Assert.True(held.IsHeld, "the lock is lost");
                KvExpectation own = KvExpectation.Revision(held.Token);
                Assert.True((await client.TouchAsync("by/held"u8.ToArray(), own, LockTtl, _stop.Token)).Applied);
            }),
            RepeatAsync("http renewal", async () =>
            {
                if (lease == 0)
                {
                    string taken = await SendAsync(new(HttpMethod.Post, Url("/v1/locks/by/lock?ttl_ms=600000")));
                    lease = System.Text.Json.JsonElement.Parse(taken).GetProperty("token").GetUInt64();
                }

                await SendAsync(new(HttpMethod.Put, Url($"/v1/locks/by/lock?ttl_ms=600000&token={lease}")));
            }),
            RepeatAsync("http", async () =>
            {
                await SendAsync(new(HttpMethod.Put, Url("/v1/keys/by/http")) { Content = new StringContent("value") });
                await SendAsync(new(HttpMethod.Get, Url("/v1/keys/by/http")));
            }),
            RepeatAsync("probes", async () =>
            {
                await SendAsync(new(HttpMethod.Get, Url("/healthz")));
                string address = stores[_turn % stores.Count].Addresses.Client;
                byte[] brief = Google.Protobuf.MessageExtensions.ToByteArray(new DiagnoseRequest { Brief = true });
                string body = await SendAsync(
                    Flood.GrpcCall(address, "kv.v1.Admin/Diagnose", Flood.Framed(brief), token));
                Assert.Contains("kv_request", body, StringComparison.Ordinal);
                await Task.Delay(10 * Pause, _stop.Token);
            }),
        ];
    }

    /// <summary>The 99th percentile of each operation since the start.</summary>
    public string Summary =>
        string.Join(", ", _all.Where(static one => one.Key != "probes").OrderBy(static one => one.Key)
        .Select(static one => $"{one.Key} {P99(one.Value):0} ms"));

    /// <summary>What happened since the last call.</summary>
    public (double P99Ms, string[] Faults) Take()
    {
        var times = new List<double>();
        while (_times.TryDequeue(out (string Operation, double Ms) one))
        {
            _all.TryAdd(one.Operation, []);
            _all[one.Operation].Add(one.Ms);
            if (one.Operation != "probes")
            {
                times.Add(one.Ms);
            }
        }

        var faults = new List<string>();
        while (_faults.TryDequeue(out string? fault))
        {
            faults.Add(fault);
        }

        return (P99(times), [.. faults.Distinct().Take(3)]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_loops);
        _http.Dispose();
        _stop.Dispose();
    }

    private static double P99(List<double> times) =>
        times.Count == 0 ? 0 : times.Order().ElementAt(times.Count * 99 / 100);

    private async Task<string> SendAsync(HttpRequestMessage request)
    {
        using HttpResponseMessage response = await _http.SendAsync(request, _stop.Token);
        string body = await response.Content.ReadAsStringAsync(_stop.Token);
        return response.IsSuccessStatusCode ? body : throw new HttpRequestException(body);
    }

    private async Task RepeatAsync(string operation, Func<Task> run)
    {
        while (!_stop.IsCancellationRequested)
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                await run();
                _times.Enqueue((operation, Stopwatch.GetElapsedTime(start).TotalMilliseconds));
            }
            catch (Exception e)
            {
                _faults.Enqueue($"the bystander's {operation} failed: {e.Message}");
            }

            await Task.Delay(Pause, CancellationToken.None);
        }
    }
}
