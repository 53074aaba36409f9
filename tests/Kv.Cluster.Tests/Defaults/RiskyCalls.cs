using System.CommandLine;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Foreign;
using Kv.Ctl;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>Finds the product's calls, routes and commands that delete, export or grant.</summary>
internal static partial class RiskyCalls
{
    private const string Verbs = "delete|remove|export|grant|revoke|prune|purge|apply|setpolicy|withprefix|txn";

    private const string PythonMethods = $$"""
        import inspect, re, kvstore
        for module in (kvstore, kvstore.aio, kvstore.queues):
            prefix = module.__name__.removeprefix("kvstore").lstrip(".")
            for name, kind in inspect.getmembers(module, inspect.isclass):
                if name in getattr(module, "__all__", []) or kind.__module__ == module.__name__:
                    for method in dir(kind):
                        if re.search("{{Verbs}}", method) and not method.startswith("_"):
                            print(f"{prefix}.{name}.{method}".lstrip("."))
        """;

    private static readonly (string Name, Command Command)[] Commands = [.. Walk("kvctl", CtlCommandLine.Build(new()
    {
        Input = Stream.Null,
        OutputBytes = Stream.Null,
        Output = TextWriter.Null,
        Error = TextWriter.Null,
        Variable = static _ => null,
        OpenData = static (_, _) => throw new NotSupportedException(),
        OpenAdministration = static _ => throw new NotSupportedException(),
    }))];

    /// <summary>An overload is listed again, so it has no row until its name tells it apart.</summary>
    public static IEnumerable<string> OfDotNet() =>
        from type in new[] { typeof(IKvClient).Assembly, typeof(KvAdmin).Assembly }.Distinct()
            .SelectMany(static assembly => assembly.GetExportedTypes())
        from method in type.GetMethods(
            BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly)
        where !method.IsSpecialName && Risky().IsMatch(method.Name)
        where !type.GetInterfaces().Contains(typeof(IKvClient))
            || !type.GetInterfaceMap(typeof(IKvClient)).TargetMethods.Contains(method)
        select $"{type.Name}.{method.Name}";

    public static async Task<string[]> OfPythonAsync() =>
        (await Examples.RunAsync("python", PythonMethods)).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public static IEnumerable<string> OfHttp()
    {
        JsonNode api =
            JsonNode.Parse(File.ReadAllText($"{Programs.RepositoryRoot}/src/Kv.Server/Http/Api/openapi.json"))!;
        IEnumerable<string> routes =
            from path in api["paths"]!.AsObject()
            from method in path.Value!.AsObject()
            where method.Value is JsonObject
                && Risky().IsMatch($"{method.Key} {path.Key} {method.Value["operationId"]}")
            select $"{method.Key.ToUpperInvariant()} {path.Key}";
        return routes.Concat(api["components"]!["schemas"]!["Operation"]!["properties"]!["op"]!["enum"]!.AsArray()
            .Select(static operation => $"transact {operation}").Where(static name => Risky().IsMatch(name)));
    }

    /// <summary>A method that takes mutations is listed with each kind that deletes.</summary>
    public static IEnumerable<string> OfGrpc() =>
        from file in new[] { KvReflection.Descriptor, AdminReflection.Descriptor, AccessReflection.Descriptor }
        from method in file.Services.SelectMany(static service => service.Methods)
        from kind in method.InputType.FindFieldByName("mutations") is null ? [""] : Enum.GetNames<MutationKind>()
        where Risky().IsMatch(method.Name + kind)
        select $"{method.Service.Name}.{method.Name} {kind}".Trim();

    public static IEnumerable<string> OfKvctl() =>
        from one in Commands
        where Risky().IsMatch(one.Command.Name) || Removes().IsMatch(one.Command.Description ?? "")
            || one.Command.Options.Any(static option => option.Name == "--prefix")
        select one.Name;

    /// <summary>The command that a command line runs.</summary>
    public static string CommandOf(string line) =>
        Commands.Last(one => $"kvctl {line} ".StartsWith($"{one.Name} ", StringComparison.Ordinal)).Name;

    private static IEnumerable<(string Name, Command Command)> Walk(string name, Command command) =>
        command.Subcommands.SelectMany(child => Walk($"{name} {child.Name}", child)).Prepend((name, command));

    [GeneratedRegex(Verbs, RegexOptions.IgnoreCase)]
    private static partial Regex Risky();

    [GeneratedRegex("^(Deletes|Removes) ")]
    private static partial Regex Removes();
}
