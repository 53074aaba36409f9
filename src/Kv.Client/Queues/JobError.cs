namespace Kv.Client.Queues;

/// <summary>Describes a handler's failure within the length that a job keeps.</summary>
internal static class JobError
{
    private const int CausesMax = 10;
    private const string Arrow = "\n ---> ";

    /// <summary>If the whole text is too long, it begins with a share for each cause.</summary>
    public static string Describe(Exception failure)
    {
        string whole = failure.ToString();
        if (whole.Length <= JobRecord.ErrorLengthMax)
        {
            return whole;
        }

        string[] causes =
            [.. CausesOf(failure).Take(CausesMax).Select(static one => $"{one.GetType()}: {one.Message}")];
        int share = (JobRecord.ErrorLengthMax / causes.Length) - Arrow.Length;
        IEnumerable<string> lines = causes.Select(cause => cause[..Math.Min(cause.Length, share)]);
        IEnumerable<string?> stacks = [failure.GetBaseException().StackTrace, failure.StackTrace];
        return string.Join('\n', stacks.Distinct().Prepend(string.Join(Arrow, lines)));
    }

    private static IEnumerable<Exception> CausesOf(Exception failure)
    {
        yield return failure;
        Exception?[] inner = failure is AggregateException all ? [.. all.InnerExceptions] : [failure.InnerException];
        foreach (Exception cause in inner.OfType<Exception>().SelectMany(CausesOf))
        {
            yield return cause;
        }
    }
}
