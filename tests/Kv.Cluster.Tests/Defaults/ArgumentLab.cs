// Owns the cluster of EmptyArgumentTests, and a connection to it through each interface. Before a call, its subject is
// as Subject describes it. The result is what the cluster has lost or gained, whatever the call itself has said.
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Queues;
using Kv.Cluster.Tests.Backups;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Races;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Defaults;

internal sealed class ArgumentLab(BackupLab lab) : IAsyncDisposable
{
    public const string Rejected = "rejected";
    public const string Nothing = "nothing";

    private const string DeadLetters = "q#queue/dead/";

    /// <summary>Evaluates each line, and prints a line with the reason of its rejection.</summary>
    private const string Interpreter = """
        import asyncio, inspect, os, sys
        import kvstore
        from kvstore import KeyRange, WriteBatch, tuples
        def raw(text):
            return None if text is None else text.encode()
        def as_async(function):
            async def run(tx):
                function(tx)
            return run
        async def connect():
            return kvstore.aio.Client(os.environ["KVCTL_SEEDS"], timeout=120)
        loop = asyncio.new_event_loop()
        kv, aio = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=120), loop.run_until_complete(connect())
        for line in sys.stdin:
            try:
                result = eval(line)
                if inspect.isawaitable(result):
                    loop.run_until_complete(result)
                print(flush=True)
            except (kvstore.InvalidRequestError, TypeError) as error:
                print(repr(error), flush=True)
        """;

    private static readonly string[] Keys = ["a", "m", "z"];

    private readonly Connections _connections = new(lab.Cluster);
    private Process? _python;
    private Subject? _prepared;
    private string[] _exported = [];

    public KvClient Client => lab.Client;

    public KvAdmin Admin => _connections.Admin;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<ArgumentLab> StartAsync()
    {
        BackupLab lab = await BackupLab.StartAsync(regions: 1, Examples.WithApi);

        // A restore rejects a range in which the backup has no key.
        await lab.PutAsync("b=v", "mm=v");
        (await lab.RunAsync("backup", lab["backup"])).Succeeded();
        return new ArgumentLab(lab);
    }

    public async Task<(string Result, string Detail)> RunAsync(ArgumentRow row, Given given)
    {
        if (_prepared != row.Subject)
        {
            await PrepareAsync(row.Subject);
        }

        string[] before = await ListAsync(row.Subject);
        _exported = [];
        string? rejection = await row.CallAsync(this, given);
        string[] after = await ListAsync(row.Subject);
        _prepared = before.SequenceEqual(after) ? row.Subject : null;
        (string Verb, string[] Things)[] changes =
            [("deleted", [.. before.Except(after)]), ("granted", [.. after.Except(before)]), ("exported", _exported)];
        string[] parts =
        [
            .. rejection is null ? [] : (string[])[Rejected],
            .. changes.Where(static one => one.Things.Length > 0)
                .Select(static one => $"{one.Verb} {string.Join(' ', one.Things.Order(StringComparer.Ordinal))}"),
        ];
        Watchdog.Current.Reach($"{row.Name} {row.Text} {given}");
        return (parts.Length == 0 ? Nothing : string.Join(", ", parts), rejection?.Trim() ?? "");
    }

    /// <summary>Sets the policy of <see cref="Subject.Accounts"/>, and gives these grants to the role "new".</summary>
    public async Task SetPolicyAsync(params AccessGrant[] grants)
    {
        var fromM = new AccessGrant { Right = AccessRight.Read, StartKey = ByteString.CopyFromUtf8("m") };
        var policy = new AccessPolicy
        {
            Version = (await Admin.GetPolicyAsync(new GetPolicyRequest(), Token)).Policy.Version,
            Users = { new AccessUser { Name = "a" }, new AccessUser { Name = "m", Roles = { "m" } } },
            Roles =
            {
                new AccessRole { Name = "a" },
                new AccessRole { Name = "m", Grants = { fromM } },
                new AccessRole { Name = "new", Grants = { grants } },
            },
        };
        var request = new SetPolicyRequest { Policy = policy, ChangeId = policy.Version + 1 };
        Assert.NotNull((await Admin.SetPolicyAsync(request, Token)).Change);
    }

    public async Task<string?> PythonAsync(string code)
    {
        _python ??= TestScope.Start(new ProcessStartInfo(
            "env", [.. Examples.VariablesOf(lab.Cluster.Stores), PythonClientTests.Python.Value!, "-c", Interpreter])
        {
            WorkingDirectory = Programs.RepositoryRoot,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        await _python.StandardInput.WriteLineAsync(code.AsMemory(), Token);
        string said = await _python.StandardOutput.ReadLineAsync(Token)
            ?? throw new InvalidOperationException($"{code}: {await _python.StandardError.ReadToEndAsync(Token)}");
        return said.Length == 0 ? null : said;
    }

    public async Task<string?> HttpAsync(string path, string? body)
    {
        ulong revision = (await Client.GetWithRevisionAsync("m", Token))!.Value.Revision;
        Uri url = _connections.Url(0, path.Replace("REVISION", $"{revision}", StringComparison.Ordinal));
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Delete : HttpMethod.Post, url);
        request.Content = body is null ? null : new StringContent(body);
        using HttpResponseMessage response = await _connections.Http.SendAsync(request, Token);
        string said = await response.Content.ReadAsStringAsync(Token);
        Assert.True(response.IsSuccessStatusCode || (int)response.StatusCode == 400, $"{url}: {said}");
        return response.IsSuccessStatusCode ? null : said;
    }

    public async Task<string?> GrpcAsync<TRequest, TResponse>(string method, TRequest request)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        string[] names = method.Split('.');
        if (names[0] == "Kv")
        {
            KvRegionInfo region = Assert.Single(await Client.RegionsAsync(Token));
            request.Descriptor.FindFieldByName("context")?.Accessor
                .SetValue(request, new RegionContext { RegionId = region.Id, Version = region.Version });
        }

        try
        {
            TResponse response = await _connections.Channels[0].CallUnaryAsync(
                Connections.Method<TRequest, TResponse>(names[0], names[1]), request, options: null, Token);
            var error = (RegionError?)response.Descriptor.FindFieldByName("region_error")?.Accessor.GetValue(response);
            Assert.True(error is null or { InvalidRequest: not null }, $"{error}");
            return error?.Message;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.InvalidArgument)
        {
            return e.Status.Detail;
        }
    }

    public async Task<string?> KvctlAsync(string[] words, string input = "")
    {
        if (words is ["backup", "prune", ..])
        {
            // An empty path could mean the working directory, so that has the backups.
            var start = new ProcessStartInfo(Programs.KvCtl, words) { WorkingDirectory = lab["scheduled"] };
            start.Environment["KVCTL_SEEDS"] = lab.Cluster.Seeds[0];
            start.Environment.Remove("RESTIC_REPOSITORY");
            start.Environment.Remove("RESTIC_REPOSITORY_FILE");
            (int exitCode, string said) = await OwnProcess.RunAsync(start);
            return exitCode == 0 ? null : $"{exitCode}: {said}";
        }

        string[] arguments = [.. words.Select(word => word == "BACKUP" ? lab["backup"] : word)];
        KvctlResult result = await Kvctl.RunAsync(lab.Cluster.Seeds, Encoding.UTF8.GetBytes(input), arguments);
        if (words[0] == "export")
        {
            _exported = [.. result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => JsonElement.Parse(line).GetProperty("key").GetString()!).Intersect(Keys)];
        }

        return result.ExitCode == 0 ? null : $"{result.ExitCode}: {result.Error}";
    }

    public async Task<string?> ApplyAsync(string policy)
    {
        await File.WriteAllTextAsync(lab["policy.json"], policy, Token);
        return await KvctlAsync(["access", "apply", lab["policy.json"]]);
    }

    public async ValueTask DisposeAsync()
    {
        await _connections.DisposeAsync();
        await lab.DisposeAsync();
    }

    private static IEnumerable<string> ReadableBy(AccessRole role) =>
        Keys.Where(key => new UserRights([role]).Allows(new Need(AccessRight.Read, ByteString.CopyFromUtf8(key))));

    private static IEnumerable<string> AccountsOf(AccessPolicy policy) =>
    [
        .. policy.Roles.SelectMany(static role =>
            ReadableBy(role).Select(key => $"{role.Name}:{key}").Append($"role-{role.Name}")),
        .. policy.Users.SelectMany(static user => user.Roles.Select(role => $"{user.Name}-in-{role}")
            .Concat(user.Certificates.Select(name => $"{user.Name}-as-{name}")).Append($"user-{user.Name}")),
    ];

    private async Task PrepareAsync(Subject subject)
    {
        if (subject is Subject.Keys or Subject.Queue)
        {
            string prefix = subject == Subject.Queue ? DeadLetters : "";
            await Client.DeleteRangeAsync(KvRange.All, Token);
            await lab.PutAsync([.. Keys.Select(key => $"{prefix}{key}=v")]);
        }

        if (subject == Subject.Queue)
        {
            await new KvQueue(Client, "q").EnqueueAsync("job", cancellationToken: Token);
        }
        else if (subject is Subject.Grants or Subject.Accounts)
        {
            await SetPolicyAsync();
        }
        else if (subject == Subject.Quotas)
        {
            foreach (string key in Keys)
            {
                (await lab.RunAsync("quota", "set", key, "1GiB")).Succeeded();
            }
        }
        else if (subject == Subject.Scheduled)
        {
            (await lab.RunAsync("backup", "rotate", lab["scheduled"])).Succeeded();
            (await lab.RunAsync("backup", "rotate", lab["scheduled"])).Succeeded();
        }
    }

    private async Task<string[]> ListAsync(Subject subject) => [.. subject switch
    {
        Subject.Keys => (await ScanAsync()).Intersect(Keys),
        Subject.Queue =>
            (await ScanAsync()).Select(static key => key.Replace(DeadLetters, "", StringComparison.Ordinal)),
        Subject.Grants => (await PolicyAsync()).Roles.Where(static role => role.Name == "new").SelectMany(ReadableBy),
        Subject.Accounts => AccountsOf(await PolicyAsync()),
        Subject.Quotas =>
            (await Admin.ClusterStatusAsync(Token)).Quotas.Select(static one => one.Prefix.ToStringUtf8()),
        _ => Directory.GetDirectories(lab["scheduled"]).Order(StringComparer.Ordinal),
    }];

    private ValueTask<List<string>> ScanAsync() =>
        Client.ScanAsync(Token).Select(static row => row.KeyText).ToListAsync(Token);

    private async Task<AccessPolicy> PolicyAsync() =>
        (await Admin.GetPolicyAsync(new GetPolicyRequest(), Token)).Policy;
}
