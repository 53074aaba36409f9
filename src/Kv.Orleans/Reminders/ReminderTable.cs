using System.Text;
using System.Text.Json;
using Kv.Client;

namespace Kv.Orleans.Reminders;

/// <summary>
/// Reminders, as one key each. The keys sort by their grain's hash, so a silo scans its part of the ring.
/// </summary>
internal sealed class ReminderTable(KeySpace keys) : IReminderTable
{
    private readonly string _prefix = keys.KeyOf("reminders/");

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        string key = KeyOf(grainId, reminderName);
        ValueWithRevision? stored = await keys.Client.GetWithRevisionAsync(key, cancellationToken);
        return stored is { } found ? Parse(key, found.Value, found.Revision) : null;
    }

    public async Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        new(await ScanAsync(ScanOptions.ForPrefix(KeyOf(grainId, reminderName: "")), cancellationToken));

    /// <summary>The range excludes its beginning and includes its end. Unless it ends later, it wraps around.</summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        if (begin < end)
        {
            return new ReminderTableData(await ScanAsync(Between(After(begin), After(end)), cancellationToken));
        }

        List<ReminderEntry> last = await ScanAsync(Between(After(begin), After(uint.MaxValue)), cancellationToken);
        List<ReminderEntry> first = await ScanAsync(Between(_prefix, After(end)), cancellationToken);
        return new ReminderTableData([.. last, .. first]);
    }

    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        string value =
            JsonSerializer.Serialize(
                new StoredReminder(entry.StartAt, entry.Period), StoredJson.Default.StoredReminder);
        WriteReceipt receipt =
            await keys.Client.PutAsync(KeyOf(entry.GrainId, entry.ReminderName), value, cancellationToken);
        return ETags.Of(receipt.Revision);
    }

    public async Task<bool> RemoveRow(
        GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken) =>
        ETags.Expect(eTag) is { } expected
        && (await keys.Client.CompareAndDeleteAsync(KeyOf(grainId, reminderName), expected, cancellationToken)).Applied;

    public async Task TestOnlyClearTable(CancellationToken cancellationToken)
    {
        await foreach (KeyValueEntry row in keys.Client.ScanPrefixAsync(_prefix, cancellationToken))
        {
            await keys.Client.DeleteAsync(row.Key, cancellationToken);
        }
    }

    private static ScanOptions Between(string start, string end) => new() { Start = start, End = end };

    private string KeyOf(GrainId grain, string reminderName) =>
        $"{_prefix}{grain.GetUniformHashCode():x8}/{KeySpace.Escape(grain)}/{KeySpace.Escape(reminderName)}";

    /// <summary>The first key after those of this hash: 0 follows the slash.</summary>
    private string After(uint hash) => $"{_prefix}{hash:x8}0";

    private async Task<List<ReminderEntry>> ScanAsync(ScanOptions range, CancellationToken cancellationToken)
    {
        List<ReminderEntry> entries = [];
        await foreach (KeyValueEntry row in keys.Client.ScanAsync(range, cancellationToken))
        {
            entries.Add(Parse(row.KeyText, row.Value.Span, row.Revision));
        }

        return entries;
    }

    private ReminderEntry Parse(string key, ReadOnlySpan<byte> value, ulong revision)
    {
        if (key[_prefix.Length..].Split('/') is not [_, var type, var grainKey, var name])
        {
            throw new InvalidDataException($"the key {key} is among the reminders of Orleans, but names no reminder");
        }

        StoredReminder stored = StoredJson.Read(key, value, StoredJson.Default.StoredReminder);
        return new ReminderEntry
        {
            GrainId = GrainId.Create(new GrainType(KeySpace.Unescape(type)), new IdSpan(KeySpace.Unescape(grainKey))),
            ReminderName = Encoding.UTF8.GetString(KeySpace.Unescape(name)),
            StartAt = stored.StartAt,
            Period = stored.Period,
            ETag = ETags.Of(revision),
        };
    }
}
