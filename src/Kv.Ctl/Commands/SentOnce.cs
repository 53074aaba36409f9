using Kv.Client;

namespace Kv.Ctl.Commands;

/// <summary>Changes of regions that are sent once: when their end is not known, there is no key to read.</summary>
internal static class SentOnce
{
    public static async Task<T> AnswerAsync<T>(ValueTask<T> change)
    {
        try
        {
            return await change;
        }
        catch (KvUndeterminedException cause)
        {
            throw new CtlException(ExitCode.Undetermined, cause.Message, cause);
        }
        catch (OperationCanceledException cause)
        {
            throw new CtlException(
                ExitCode.Interrupted,
                "stopped before it was done; the change continues if it has started: see 'kvctl operator list'",
                cause);
        }
    }
}
