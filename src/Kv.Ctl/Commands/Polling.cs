using System.CommandLine;
using System.Diagnostics;

namespace Kv.Ctl.Commands;

/// <summary>The <c>--wait</c> option: asks again until the answer is final, or until a given timeout.</summary>
internal static class Polling
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public static Option<bool> Option(string description) =>
        new("--wait") { Description = $"{description}; with --timeout, for that long at most." };

    /// <summary>Returns the last answer, final or not. Without <paramref name="waits"/> that is the first.</summary>
    public static async Task<T> UntilAsync<T>(
        CommandContext context,
        bool waits,
        Func<Task<T>> ask,
        Func<T, bool> isFinal,
        CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            T answer = await ask();
            if (!waits || isFinal(answer)
                || (context.Connection.IsTimeoutGiven && Stopwatch.GetElapsedTime(start) >= context.Connection.Timeout))
            {
                return answer;
            }

            await Task.Delay(Interval, cancellationToken);
        }
    }
}
