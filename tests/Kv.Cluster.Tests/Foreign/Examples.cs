using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Monitoring;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Foreign;

/// <summary>Runs code in other languages against stores, with the variables that a playground prints.</summary>
internal static partial class Examples
{
    public static readonly string[] WithApi = ["--set", "http.api=true"];

    public static IEnumerable<(string Language, string Code)> Of(string page) => Block()
        .Matches(File.ReadAllText(Path.Combine(Programs.RepositoryRoot, page)))
        .Select(match => (match.Groups[1].Value, match.Groups[2].Value));

    public static string PythonReadme(string root = ".") =>
        string.Concat(Of($"{root}/clients/python/README.md").Select(block => block.Code));

    /// <summary>The example has to print what its comments say, in their order.</summary>
    public static async Task CheckAsync(string language, string code, LocalStoreProcess store)
    {
        string[] expected = [.. Comment().Matches(code).Select(match => Regex.Escape(match.Groups[1].Value))];
        string printed = await RunAsync(language, code, store);
        Assert.True(Regex.IsMatch(printed, "(?s)" + string.Join(".*", expected)), $"{code}\nprinted\n{printed}");
    }

    public static Task<string> RunAsync(string language, string code, params IReadOnlyList<LocalStoreProcess> stores)
    {
        OptionalTool.Require(PythonClientTests.Python.Value is not null, "python's gRPC is missing");
        string[] program = language switch
        {
            "python" => [PythonClientTests.Python.Value!, "-c", code],
            "js" => ["node", "-e", code],
            _ => ["bash", "-ec", code],
        };
        return Tools.RunAsync("env", [.. VariablesOf(stores), .. program]);
    }

    public static string[] VariablesOf(IReadOnlyList<LocalStoreProcess> stores) =>
    [
        "no_proxy=*", "GRPC_VERBOSITY=NONE", "PYTHONPATH=clients/python/src", "PYTHONDONTWRITEBYTECODE=1",
        "NODE_PATH=artifacts/js/node_modules", $"PYTHON={PythonClientTests.Python.Value}",
        $"PATH={Environment.GetEnvironmentVariable("PATH")}:{Programs.RepositoryRoot}/artifacts/tools/long/bin",
        $"KVCTL_SEEDS={string.Join(',', stores.Select(store => store.Addresses.Client))}",
        .. stores.Take(1).Select(store => $"KVAPI=http://{store.Addresses.Http}/v1"),
    ];

    [GeneratedRegex(@"```(\w+)\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(" (?:#|//) (.*)")]
    private static partial Regex Comment();
}
