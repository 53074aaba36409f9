namespace Kv.Client.Extensions;

/// <summary>
/// For the synchronous start and end of a configuration provider. The work runs on the pool, where nothing of it waits
/// for the caller's thread. Code that serves requests uses <see cref="Core.OutageBreaker"/> instead.
/// </summary>
internal static class Blocking
{
    public static T Run<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();

    public static void Run(Func<Task> work) => Task.Run(work).GetAwaiter().GetResult();
}
