// Owns the answer to RocksDB's status "try again": a call has met a state that passes, and has changed nothing.
namespace Kv.Engine.RocksDb;

internal static class TryAgain
{
    /// <summary>With their pauses half a minute: what is waited for is a thread of RocksDB on a busy machine.</summary>
    private const int AttemptsMax = 250;

    // The C API gives statuses as text only, and begins it with the status's name.
    private const string Status = "Operation failed. Try again.";

    /// <summary>Calls until it gives no error, or another one. Returns the last error; null = done.</summary>
    internal static string? Repeat(Func<string?> call, Action<int> pauseMs)
    {
        for (int attempt = 1; ; attempt++)
        {
            string? error = call();
            if (error is null || !error.StartsWith(Status, StringComparison.Ordinal) || attempt == AttemptsMax)
            {
                return error;
            }

            pauseMs(attempt);
        }
    }
}
