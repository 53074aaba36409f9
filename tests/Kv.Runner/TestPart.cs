namespace Kv.Runner;

/// <param name="Project">A test project.</param>
/// <param name="Area">A directory or a class of its tests; null = all of them.</param>
internal sealed record TestPart(string Project, string? Area);
