namespace Kv.Orleans;

/// <summary>The options of <c>UseKvReminders</c>.</summary>
public sealed class KvReminderOptions : KvProviderOptions;
