using Microsoft.Extensions.Options;

namespace Kv.Clicker;

/// <summary>
/// Counts a player's clicks. From the first click on, a reminder adds bonuses, on whichever silo runs.
/// </summary>
public sealed class PlayerGrain(
    [PersistentState("score")] IPersistentState<Score> score, IOptions<ReminderOptions> reminders)
    : Grain, IPlayerGrain, IRemindable
{
    public async Task ClickAsync()
    {
        if (!score.RecordExists)
        {
            TimeSpan period = reminders.Value.MinimumReminderPeriod;
            await this.RegisterOrUpdateReminder("bonus", period, period);
        }

        await SaveAsync(score.State with { Clicks = score.State.Clicks + 1 });
    }

    public Task<Score> GetScoreAsync() => Task.FromResult(score.State);

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        SaveAsync(score.State with { Bonuses = score.State.Bonuses + 1 });

    private async Task SaveAsync(Score next)
    {
        try
        {
            score.State = next;
            await score.WriteStateAsync();
        }
        catch
        {
            // The write may or may not have taken effect. The next activation reads what is stored.
            DeactivateOnIdle();
            throw;
        }
    }
}
