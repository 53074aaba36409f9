namespace Kv.Cluster.Tests.Foreign;

/// <summary>The names of the tests that another program has run, and of those among them that failed.</summary>
internal sealed record SuiteResult(string[] Ran, string[] Failed);
