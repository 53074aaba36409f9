using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests;

internal static class ReadinessProbe
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Waits for one store. It needs no credentials, and fails if the store ends.</summary>
    public static async Task WaitForReadyzAsync(this LocalStoreProcess store)
    {
        using var http = new HttpClient();
        await Wait.UntilAsync(async () =>
        {
            Assert.True(store.IsRunning, store.LastLogLine());
            try
            {
                using HttpResponseMessage ready = await http.GetAsync($"http://{store.Addresses.Http}/readyz", Token);
                return ready.IsSuccessStatusCode ? null : await ready.Content.ReadAsStringAsync(Token);
            }
            catch (HttpRequestException e)
            {
                return e.Message;
            }
        });
    }
}
