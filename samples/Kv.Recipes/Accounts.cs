using System.Globalization;
using Kv.Client;

namespace Kv.Recipes;

/// <summary>Money that moves between accounts, wherever in the cluster they lie.</summary>
public sealed class Accounts(IKvClient kv)
{
    /// <summary>Moves money once per id; false if the balance is too low.</summary>
    public Task<bool> TransferAsync(string id, string from, string to, long amount, CancellationToken ct = default) =>
        kv.TransactAsync(
            async tx =>
            {
                if (await tx.GetAsync($"transfer/{id}") is not null)
                {
                    return true;
                }

                long held = long.Parse(await tx.GetTextAsync($"account/{from}") ?? "0", CultureInfo.InvariantCulture);
                if (held < amount)
                {
                    return false;
                }

                tx.Add($"account/{from}", -amount);
                tx.Add($"account/{to}", amount);
                tx.Put($"transfer/{id}", "done");
                return true;
            },
            ct);

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var accounts = new Accounts(kv);
        await kv.PutAsync("account/ann", "100");
        await accounts.TransferAsync("1", "ann", "bob", 30);
        await accounts.TransferAsync("1", "ann", "bob", 30);
        bool isDone = await accounts.TransferAsync("2", "ann", "bob", 80);
        string? ann = await kv.GetTextAsync("account/ann");
        string? bob = await kv.GetTextAsync("account/bob");
        await output.WriteLineAsync($"ann: {ann}, bob: {bob}, more: {isDone}");
    }
}
