using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>A row of <see cref="EmptyArgumentTests"/>.</summary>
/// <param name="Name">As <see cref="RiskyCalls"/> lists it.</param>
/// <param name="Text">The call, for messages.</param>
/// <param name="CallAsync">Returns the reason if the call was rejected, and otherwise null.</param>
internal sealed record ArgumentRow(string Name, string Text, Func<ArgumentLab, Given, Task<string?>> CallAsync)
{
    public const string CannotBeExpressed = "cannot be expressed";

    private static readonly string[] Words = ["", "", "", "m"];
    private static readonly string[] InPython = ["''", "None", "", "'m'"];
    private static readonly string[] InJson = ["\"\"", "null", "", "\"m\""];
    private static readonly string[] InMessage = ["\"\"", "", "", "\"bQ==\""];

    public Subject Subject { get; private init; }

    public (Given Given, string Result)[] Results { get; private init; } = [];

    public static ArgumentRow Net(
        string name, Func<IKvClient, string?, Task> call, [CallerArgumentExpression(nameof(call))] string text = "") =>
        new(name, text, (lab, given) => CatchAsync(() => call(lab.Client, TextOf(given))));

    public static ArgumentRow NetRange(
        Func<string?, KvRange> range, [CallerArgumentExpression(nameof(range))] string text = "") =>
        Net("IKvClient.DeleteRangeAsync", async (kv, x) => await kv.DeleteRangeAsync(range(x)), text);

    public static ArgumentRow Admin(
        string name, Func<KvAdmin, string?, Task> call, [CallerArgumentExpression(nameof(call))] string text = "") =>
        new(name, text, (lab, given) => CatchAsync(() => call(lab.Admin, TextOf(given))));

    public static ArgumentRow Admin(string name, string grant) => new ArgumentRow(name, grant, (lab, given) =>
        CatchAsync(() => lab.SetPolicyAsync(AccessGrant.Parser.ParseJson(Fill(grant, given, InMessage)))))
        .On(Subject.Grants);

    public static ArgumentRow Python(string name, string code) =>
        new(name, code, (lab, given) => lab.PythonAsync(Fill(code, given, InPython)));

    public static ArgumentRow Http(string name, string path, string? body = null) =>
        new(name, path + body, (lab, given) =>
            lab.HttpAsync(Fill(path, given, Words), body is null ? null : Fill(body, given, InJson)));

    /// <summary>The message is in protobuf's JSON, where the keys a, m and n are YQ==, bQ== and bg==.</summary>
    public static ArgumentRow Message<TRequest, TResponse>(string name, string message)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse> =>
        new(name, message, (lab, given) => lab.GrpcAsync<TRequest, TResponse>(
            name, JsonParser.Default.Parse<TRequest>(Fill(message, given, InMessage))));

    public static ArgumentRow Write(string method, MutationKind kind, string fields)
    {
        string message = $$"""{"mutations":[{"kind":{{(int)kind}}{{fields}}}]}""";
        ArgumentRow row = method.Split('.')[1] switch
        {
            "Write" => Message<WriteRequest, WriteResponse>(method, message),
            "MultiWrite" => Message<MultiWriteRequest, MultiWriteResponse>(method, message),
            _ => Message<TransactRequest, TransactResponse>(method, message),
        };
        return row with { Name = $"{method} {kind}" };
    }

    public static ArgumentRow Command(string line, string input = "") =>
        new(RiskyCalls.CommandOf(line), $"{line} {input}".Trim(), (lab, given) => lab.KvctlAsync(
            [.. Fill(line, given, ["$", "", "", "m"]).Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(static word => word.Replace("$", "", StringComparison.Ordinal))],
            Fill(input, given, Words)));

    /// <summary>A policy file in which the role "new" has a grant with these fields.</summary>
    public static ArgumentRow Apply(string fields)
    {
        string file = $$"""{ "users": {}, "roles": { "new": { "grants": [{ "right": "read"{{fields}} }] } } }""";
        return new("kvctl access apply", fields, (lab, given) => lab.ApplyAsync(Fill(file, given, InJson)))
        {
            Subject = Subject.Grants,
        };
    }

    public ArgumentRow On(Subject subject) => this with { Subject = subject };

    public ArgumentRow Is(string ifEmpty, string ifNull, string ifMissing, string ifM) => this with
    {
        Results = [(Given.Empty, ifEmpty), (Given.Null, ifNull), (Given.Missing, ifMissing), (Given.M, ifM)],
    };

    private static string? TextOf(Given given) => given == Given.Null ? null : Words[(int)given];

    private static string Fill(string template, Given given, string[] literals) =>
        string.Concat(template.Split('<', '>').Where((_, index) => index % 2 == 0 || given != Given.Missing))
            .Replace("$", literals[(int)given], StringComparison.Ordinal);

    private static async Task<string?> CatchAsync(Func<Task> call)
    {
        try
        {
            await call();
            return null;
        }
        catch (Exception e) when (e is ArgumentException or KvInvalidRequestException
            || e.GetType() == typeof(KvException))
        {
            return e.Message;
        }
    }
}
