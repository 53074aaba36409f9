using Kv.Client;

namespace Kv.Cluster.Tests;

/// <summary>Asks again and again until something holds; tells the last answer when patience ends.</summary>
internal static class WaitUntil
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <param name="ask">Null = it holds; else what is missing. Failures of the cluster count as missing.</param>
    /// <param name="more">What to tell besides when it never holds.</param>
    /// <param name="longer">Beyond the usual patience, for what grows with the size of the cluster.</param>
    public static async Task TrueAsync(
        Func<Task<string?>> ask, Func<string>? more = null, TimeSpan longer = default)
    {
        string last = "";
        TimeSpan patience = Patience + longer;
        for (var deadline = new Deadline(patience); !deadline.HasPassed;)
        {
            try
            {
                if (await ask() is not { } missing)
                {
                    return;
                }

                last = missing;
            }
            catch (Exception cause) when (
                cause is KvException or HttpRequestException or IOException or TimeoutException
                || (cause is OperationCanceledException
                    && !TestContext.Current.CancellationToken.IsCancellationRequested))
            {
                last = cause.Message;
            }

            await Task.Delay(50, TestContext.Current.CancellationToken);
        }

        Assert.Fail($"not within {patience.TotalSeconds} s: {last}\n{more?.Invoke()}");
    }
}
