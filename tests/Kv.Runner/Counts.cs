namespace Kv.Runner;

internal readonly record struct Counts(int Passed = 0, int Failed = 0, int Skipped = 0)
{
    public int Total => Passed + Failed + Skipped;

    public static Counts operator +(Counts one, Counts other) =>
        new(one.Passed + other.Passed, one.Failed + other.Failed, one.Skipped + other.Skipped);

    public override string ToString() =>
        $"{Passed} passed, {Failed} failed{(Skipped > 0 ? $", {Skipped} skipped" : "")}";
}
