using System.Runtime.CompilerServices;

namespace Kv.Harness;

/// <summary>
/// Polls until a condition holds. The end of a wait is a step for the <see cref="Watchdog"/>, and there is no other
/// timeout. A test that hangs prints what it was waiting for.
/// </summary>
internal static class Wait
{
    private const int IntervalMs = 25;

    public static Task UntilAsync(
        Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "",
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        UntilAsync(() => Task.FromResult(holds() ? null : what), file, line);

    /// <summary>Blocks the calling thread, for tests that are not asynchronous.</summary>
    public static void Until(
        Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "",
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        UntilAsync(holds, what, file, line).GetAwaiter().GetResult();

    /// <summary>
    /// <paramref name="whyNot"/> returns null when the condition holds, otherwise what is missing. An error of a server
    /// that is not reachable yet counts as missing; a failed assertion or a bug in the test ends the wait.
    /// </summary>
    public static async Task UntilAsync(
        Func<Task<string?>> whyNot, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0)
    {
        CancellationToken limit = TestContext.Current.CancellationToken;
        string title = $"still waiting at {Path.GetFileName(file)}:{line}";
        string? missing = "the first check has not returned";
        TestScope scope = TestScope.Current;
        scope.OnFailure(title, () => missing ?? "");
        while (true)
        {
            try
            {
                missing = await whyNot();
            }
            catch (Exception cause) when (IsTransient(cause) && !limit.IsCancellationRequested)
            {
                missing = cause.Message;
            }

            if (missing is null)
            {
                scope.OnFailure(title, null);
                scope.Watchdog.Reach($"the wait at {Path.GetFileName(file)}:{line}");
                return;
            }

            await Task.Delay(IntervalMs, limit);
        }
    }

    /// <summary>Product exceptions are matched by namespace: not every test project references them.</summary>
    private static bool IsTransient(Exception cause) =>
        cause is HttpRequestException or IOException or TimeoutException or OperationCanceledException
        || cause.GetType().Namespace is "Kv.Client" or "Grpc.Core";
}
