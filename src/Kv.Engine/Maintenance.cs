// Owns the rule for background work on which no acknowledged write depends: a step that fails is reported, and the
// other steps and later rounds still run. A broken invariant is not survived. Thread-safe.
using Kv.Base;

namespace Kv.Engine;

/// <param name="onFailed">Gets the name of a step and its error. It must not throw.</param>
public sealed class Maintenance(Action<string, Exception> onFailed)
{
    /// <summary>For tools that open an engine briefly, and for tests.</summary>
    public static readonly Maintenance Unreported = new(static (_, _) => { });

    /// <summary>Called with the name of each step before it runs. Tests throw here.</summary>
    public Action<string>? BeforeStep { get; init; }

    /// <summary>False = the step has failed.</summary>
    public bool TryRun(string name, Action step)
    {
        try
        {
            BeforeStep?.Invoke(name);
            step();
            return true;
        }
        catch (Exception e) when (e is not InvariantViolationException)
        {
            onFailed(name, e);
            return false;
        }
    }
}
