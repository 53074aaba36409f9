using Kv.Client;
using Kv.Client.Testing;

namespace Kv.Orleans.Tests;

public sealed class ReminderTests
{
    [Fact]
    public async Task Range_ExcludesItsBeginning_IncludesItsEnd_AndWrapsAround()
    {
        await using var fake = new KvFake();
        await using Providers silo = Providers.On(fake.Client);
        GrainId[] grains =
            [.. "abc".Select(key => GrainId.Create("cart", $"{key}")).OrderBy(one => one.GetUniformHashCode())];
        uint[] at = [.. grains.Select(grain => grain.GetUniformHashCode())];
        fake.Split($"orleans/shop/reminders/{at[1]:x8}");
        foreach ((int index, GrainId grain) in grains.Index())
        {
            await silo.Reminders.UpsertRow(new ReminderEntry { GrainId = grain, ReminderName = $"{index}" });
        }

        (uint Begin, uint End, string Names)[] ranges =
        [
            (at[0], at[2], "12"), (at[0] - 1, at[1] - 1, "0"), (at[1], at[0], "02"), (at[2], at[0] - 1, ""),
            (at[1], at[1], "012"), (0, 0, "012"), (uint.MaxValue, at[0], "0"), (at[1], uint.MaxValue, "2"),
        ];
        foreach ((uint begin, uint end, string names) in ranges)
        {
            ReminderTableData found = await silo.Reminders.ReadRows(begin, end);
            Assert.Equal(names, string.Concat(found.Reminders.Select(one => one.ReminderName).Order()));
        }
    }

    [Fact]
    public async Task Reminder_KeepsItsNames_AndIsRemovedOnlyWithItsETag()
    {
        await using var fake = new KvFake();
        await using Providers silo = Providers.On(fake.Client);
        var entry = new ReminderEntry
        {
            GrainId = GrainId.Create("cart/ä", "a+b %2F"),
            ReminderName = "daily/ö",
            StartAt = Providers.Time(1),
            Period = TimeSpan.FromDays(1),
        };
        string? old = await silo.Reminders.UpsertRow(entry);
        string? current = await silo.Reminders.UpsertRow(entry);

        ReminderEntry read = Assert.Single((await silo.Reminders.ReadRows(entry.GrainId)).Reminders);

        Assert.Equal(
            (entry.GrainId, entry.ReminderName, entry.StartAt, DateTimeKind.Utc, entry.Period, current),
            (read.GrainId, read.ReminderName, read.StartAt, read.StartAt.Kind, read.Period, read.ETag));
        Assert.Equal(
            """{"startAt":"2026-01-01T00:00:01Z","period":"1.00:00:00"}""",
            (await fake.Client.ScanPrefixAsync("").SingleAsync()).ValueText);
        Assert.False(await silo.Reminders.RemoveRow(entry.GrainId, entry.ReminderName, old!));
        Assert.True(await silo.Reminders.RemoveRow(entry.GrainId, entry.ReminderName, current!));
        Assert.Null(await silo.Reminders.ReadRow(entry.GrainId, entry.ReminderName));
    }
}
