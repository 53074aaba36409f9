using Kv.Client;

namespace Kv.Recipes;

/// <summary>Users, with a unique index of their email addresses and a non-unique one of their cities.</summary>
public sealed class UserDirectory(IKvClient kv)
{
    /// <summary>Adds or replaces a user; false if another one has the email address.</summary>
    public Task<bool> SaveAsync(User user, CancellationToken ct = default) => kv.TransactAsync(
        async tx =>
        {
            long? owner = await tx.GetJsonAsync<long?>(KvTuple.Pack("email", user.Email));
            if (owner is not null && owner != user.Id)
            {
                return false;
            }

            if (await tx.GetJsonAsync<User>(KvTuple.Pack("user", user.Id)) is { } old)
            {
                tx.Delete(KvTuple.Pack("email", old.Email));
                tx.Delete(KvTuple.Pack("city", old.City, old.Id));
            }

            tx.PutJson(KvTuple.Pack("user", user.Id), user);
            tx.PutJson(KvTuple.Pack("email", user.Email), user.Id);
            tx.Put(KvTuple.Pack("city", user.City, user.Id), "");
            return true;
        },
        ct);

    /// <summary>The first users of a city, as they were at one moment.</summary>
    public Task<List<User>> FindByCityAsync(string city, int limit, CancellationToken ct = default) => kv.TransactAsync(
        async tx =>
        {
            var users = new List<User>();
            foreach (KeyValueEntry entry in await tx.ScanAsync(KvTuple.Range("city", city), limit))
            {
                users.Add((await tx.GetJsonAsync<User>(KvTuple.Pack("user", KvTuple.Unpack(entry.Key)[2])))!);
            }

            return users;
        },
        ct);

    /// <summary>Indexes the users that were saved before the index of cities existed, while others write.</summary>
    public async Task BackfillAsync(CancellationToken ct = default)
    {
        KvRange rest = KvTuple.Range("user");
        while (await kv.TransactAsync(tx => IndexPageAsync(tx, rest), ct) is [.., var last])
        {
            rest = rest with { Start = KvRange.Key(last.Key).End };
        }
    }

    private static async Task<IReadOnlyList<KeyValueEntry>> IndexPageAsync(KvTransaction tx, KvRange range)
    {
        IReadOnlyList<KeyValueEntry> page = await tx.ScanAsync(range, limit: 100);
        foreach (KeyValueEntry row in page)
        {
            User user = (await tx.GetJsonAsync<User>(row.Key))!;
            tx.Put(KvTuple.Pack("city", user.City, user.Id), "");
        }

        return page;
    }

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var users = new UserDirectory(kv);
        await kv.PutJsonAsync(KvTuple.Pack("user", 1), new User(1, "ann@example.com", "Oslo"));
        await users.SaveAsync(new User(2, "bob@example.com", "Rome"));
        await users.SaveAsync(new User(2, "bob@example.com", "Oslo"));
        bool isSaved = await users.SaveAsync(new User(3, "bob@example.com", "Oslo"));
        await users.BackfillAsync();
        IEnumerable<long> found = (await users.FindByCityAsync("Oslo", 10)).Select(static user => user.Id);
        int inRome = (await users.FindByCityAsync("Rome", 10)).Count;
        await output.WriteLineAsync($"Oslo: {string.Join(' ', found)}, Rome: {inRome}, same address: {isSaved}");
    }
}
