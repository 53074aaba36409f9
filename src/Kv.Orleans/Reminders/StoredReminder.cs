namespace Kv.Orleans.Reminders;

/// <summary>The value of a reminder. Its grain and its name are in the key.</summary>
internal sealed record StoredReminder(DateTime StartAt, TimeSpan Period);
