using System.Diagnostics;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

[Collection(nameof(AloneCollection))]
public sealed class ClosingTests
{
    [Fact]
    public async Task Call_ThatHasFoundTheClientOpen_Fails_IfTheClientClosesBeforeItIsSubmitted()
    {
        await using var fake = new KvFake();

        // An activity starts between the two steps, on the caller's thread.
        int caller = Environment.CurrentManagedThreadId;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Kv.Client",
            Sample = (ref _) =>
            {
                if (Environment.CurrentManagedThreadId == caller)
                {
                    fake.DisposeAsync().AsTask().GetAwaiter().GetResult();
                }

                return ActivitySamplingResult.None;
            },
        };
        ActivitySource.AddActivityListener(listener);

        var error = await Assert.ThrowsAsync<KvUnavailableException>(async () => await fake.Client.PutAsync("k", "v"));

        Assert.True(error.IsClosed);
    }
}
