using System.Globalization;

namespace Kv.Bench.Endurance;

/// <summary>Prints each figure as soon as it is known, and remembers the bounds that were missed.</summary>
internal sealed class Report(TextWriter output)
{
    private readonly List<string> _misses = [];
    private string _run = "";

    public void Begin(string run)
    {
        _run = run;
        output.WriteLine(run);
    }

    public void Say(FormattableString text) => output.WriteLine("  " + text.ToString(CultureInfo.InvariantCulture));

    /// <summary>Prints a figure, and checks its bound if it has one. NaN misses every bound.</summary>
    public void Figure(string name, double value, double? bound, FormattableString? detail = null)
    {
        FormattableString? bounded = null;
        if (bound is not null)
        {
            bool holds = value <= bound;
            bounded = $" (at most {bound}: {(holds ? "ok" : "MISSED")})";
            if (!holds)
            {
                _misses.Add($"{_run}: {name}");
            }
        }

        Say($"{name}: {value:F2}{bounded}{(detail is null ? "" : "; ")}{detail}");
    }

    public void Fail(string cause)
    {
        Say($"FAILED: {cause}");
        _misses.Add($"{_run}: {cause}");
    }

    /// <summary>Prints the summary, and returns the exit code.</summary>
    public int End()
    {
        output.WriteLine(_misses.Count == 0 ? "passed" : string.Join("\n  ", ["FAILED", .. _misses]));
        return _misses.Count == 0 ? 0 : 1;
    }
}
