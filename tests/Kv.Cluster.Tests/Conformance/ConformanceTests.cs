namespace Kv.Cluster.Tests.Conformance;

/// <summary>One suite judges every client through its driver.</summary>
public sealed class ConformanceTests
{
    private static readonly string[] Clients = ["dotnet", "python"];

    public static MatrixTheoryData<string, string> QuickCases => new(Clients, ["operations"]);

    public static MatrixTheoryData<string, string> LongCases => new(
        Clients,
        [
            "transactions", "lost responses", "broken watch", "kills", "freezes", "haproxy", "nginx", "switchover",
            "overload", "narrow line", "sleeping holder", "cut-off holder", "shared lock", "shared queue",
        ]);

    [Theory]
    [MemberData(nameof(QuickCases))]
    public Task Client_HasEveryOperation(string client, string scenario) =>
        new Scenarios(Driver.CommandOf(client)).RunAsync(scenario);

    [Long]
    [Theory]
    [MemberData(nameof(LongCases))]
    public Task Client_Passes(string client, string scenario) =>
        new Scenarios(Driver.CommandOf(client)).RunAsync(scenario);
}
