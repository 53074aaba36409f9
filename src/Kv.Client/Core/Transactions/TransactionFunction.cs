// Owns the rule that a transaction commits all of its function or nothing: a run ends only with everything that the
// function has started, or fails.
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

internal static class TransactionFunction
{
    public static async Task<T> RunAsync<T>(
        Func<KvTransaction, Task<T>> work, TransactionState state, KvClientOptions options,
        CancellationToken cancellationToken)
    {
        var context = new FunctionContext(failure => LogLate(options, failure));
        T result = await context.RunAsync(
            () => NotNull(work(new KvTransaction(state, prefix: default))), options.OperationTimeout, cancellationToken)
            .ConfigureAwait(false);
        return PendingWork.IsIn(result) ? throw NotAwaited(result!.GetType()) : result;
    }

    /// <summary>Waits for a function's task, and for the task inside it, as <c>StartNew</c> returns one.</summary>
    public static async Task WaitAsync(Task? task)
    {
        await NotNull(task).ConfigureAwait(false);
        if (task is Task<Task> outer)
        {
            await WaitAsync(await outer.ConfigureAwait(false)).ConfigureAwait(false);
        }
    }

    public static InvalidOperationException NotAwaited(Type result) => new(
        $"the transaction's function returned unfinished work ({PendingWork.NameOf(result)}); nothing was written. "
            + "Await or enumerate it inside the function: async tx => await …");

    /// <summary>Work that outlives its run usually has no caller that would see its exception.</summary>
    public static void LogLate(KvClientOptions options, Exception failure) =>
        options.LoggerFactory?.CreateLogger("Kv.Client").LogError(
            failure, "work that a transaction's function has left running has failed: {Reason}", failure.Message);

    private static TTask NotNull<TTask>(TTask? task)
        where TTask : Task =>
        task ?? throw new InvalidOperationException("the function returned null instead of a task");
}
