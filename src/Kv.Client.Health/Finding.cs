namespace Kv.Client.Health;

internal enum Severity
{
    /// <summary>Some keys cannot be read or written.</summary>
    Critical,

    /// <summary>A fault that the cluster survives.</summary>
    Warning,

    /// <summary>No fault.</summary>
    Info,
}

/// <summary>One result of a health check.</summary>
/// <param name="Severity">How bad it is.</param>
/// <param name="Kind">A stable name for programs.</param>
/// <param name="Text">One line for people.</param>
/// <param name="Next">What to do; empty = nothing.</param>
/// <param name="Stores">The stores that it is about.</param>
internal sealed record Finding(Severity Severity, string Kind, string Text, string Next, params ulong[] Stores);
