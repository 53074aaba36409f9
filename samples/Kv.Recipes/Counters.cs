using Kv.Client;

namespace Kv.Recipes;

/// <summary>Numbers that many processes count up.</summary>
public sealed class Counters(IKvClient kv)
{
    /// <summary>Counts a visit atomically, and returns the total.</summary>
    public ValueTask<long> VisitAsync(string page, CancellationToken ct = default) =>
        kv.AddAsync($"visits/{page}", 1, ct);

    /// <summary>Allocates a unique number in one round trip.</summary>
    public async ValueTask<long> NextOrderNumberAsync(CancellationToken ct = default) =>
        (await kv.NextSequenceAsync("orders", ct)).Start;

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var counters = new Counters(kv);
        await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => counters.VisitAsync("home").AsTask()));
        await output.WriteLineAsync($"visits: {await kv.GetTextAsync("visits/home")}");
        long first = await counters.NextOrderNumberAsync();
        await output.WriteLineAsync($"orders apart: {await counters.NextOrderNumberAsync() - first}");
    }
}
