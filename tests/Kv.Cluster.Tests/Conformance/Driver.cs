using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Kv.Cluster.Tests.Foreign;
using Kv.Workers;

namespace Kv.Cluster.Tests.Conformance;

/// <summary>The outcome is "ok" with the result as the text, or else the kind of the error with its message.</summary>
internal readonly record struct Reply(string Outcome, string Text);

/// <summary>A client with its default settings, in a process that takes calls as lines.</summary>
internal sealed class Driver : IDisposable
{
    /// <summary>No client gives up on a call sooner.</summary>
    private static readonly TimeSpan TimeoutMin = TimeSpan.FromSeconds(5);

    private readonly Process _process;
    private readonly ConcurrentDictionary<string, TaskCompletionSource<Reply>> _open = [];
    private readonly ConcurrentQueue<Task<Reply>> _background = [];
    private readonly Lock _writing = new();
    private int _lastId;

    private Driver(string[] command, IEnumerable<string> seeds)
    {
        _process = TestScope.Start(new ProcessStartInfo("env", [.. command, string.Join(',', seeds)])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        var errors = new ConcurrentQueue<string?>();
        TestScope.Current.OnFailure($"driver {_process.Id}", () => string.Join('\n', errors.TakeLast(20)));
        _process.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data);
        _process.OutputDataReceived += (_, line) => OnLine(line.Data);
        _process.BeginErrorReadLine();
        _process.BeginOutputReadLine();
    }

    /// <summary>The keys and values that its watches have seen, and the ids and attempts of its jobs.</summary>
    public ConcurrentQueue<(string Name, string Value)> Events { get; } = new();

    /// <summary>The libraries that need a tool chain of their own.</summary>
    public static string[] Libraries => ["typescript", "java", "go"];

    public static string[] Clients => ["dotnet", "python", .. Libraries];

    private static string JavaClassPath => string.Join(
        ':',
        [
            Built("clients/java/target/classes"), Built("clients/java/target/test-classes"),
            .. ((string[])["core", "databind", "annotations"]).Select(name => $"/usr/share/java/jackson-{name}.jar"),
        ]);

    /// <summary>
    /// Returns once a store has responded to the client's first calls, which are concurrent. They may fail only by
    /// their timeout: on a busy machine, a process can take that long to start.
    /// </summary>
    /// <param name="command">Of <see cref="CommandOf"/>.</param>
    /// <param name="seeds">The client's.</param>
    public static async Task<Driver> StartAsync(string[] command, IEnumerable<string> seeds)
    {
        var driver = new Driver(command, seeds);
        await Wait.UntilAsync(async () =>
        {
            long began = Stopwatch.GetTimestamp();
            Reply[] replies = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => driver.TryAsync("get", "absent")));
            bool isLate = Stopwatch.GetElapsedTime(began) > TimeoutMin;
            Reply[] failures = [.. replies.Where(static one => one.Outcome is not ("ok" or "denied"))];
            Assert.All(failures, one => Assert.True(isLate && one.Outcome == "unavailable", $"get has failed: {one}"));
            return failures is [var first, ..] ? first.Text : null;
        });
        return driver;
    }

    /// <summary>A new language needs only its line here.</summary>
    public static string[] CommandOf(string client) => client switch
    {
        "dotnet" => [Path.ChangeExtension(typeof(ConformanceDriver).Assembly.Location, null), "driver"],
        "python" => PythonWith($"{Programs.RepositoryRoot}/clients/python/src"),
        "typescript" => ["node", Built("clients/typescript/dist/test/driver.js")],
        "java" => ["java", "-XX:TieredStopAtLevel=1", "-cp", JavaClassPath, "com.example.kvstore.Driver"],
        "go" => [Built("artifacts/clients/go-driver")],
        _ => throw new ArgumentException($"there is no driver for {client}"),
    };

    public static string[] PythonWith(string package)
    {
        OptionalTool.Require(PythonClientTests.Python.Value is not null, "python is missing");
        string driver = $"{Programs.RepositoryRoot}/clients/python/tests/programs/driver.py";
        return [$"PYTHONPATH={package}", PythonClientTests.Python.Value!, "-B", driver];
    }

    public Task<Reply> TryAsync(string op, params string[] words)
    {
        var reply = new TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_writing)
        {
            string id = $"{++_lastId}";
            _open[id] = reply;
            _process.StandardInput.WriteLine(JsonSerializer.Serialize<string[]>([id, op, .. words]));
        }

        return reply.Task.WaitAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>The call has to succeed.</summary>
    public async Task<string> CallAsync(string op, params string[] words)
    {
        Reply reply = await TryAsync(op, words);
        Assert.True(reply.Outcome == "ok", $"{op} has failed: {reply}");
        return reply.Text;
    }

    /// <summary>Starts a watch or a worker, which has to run until the test ends.</summary>
    public void RunInBackground(string op, params string[] words) => _background.Enqueue(TryAsync(op, words));

    /// <summary>Returns after the watch's first batch. Before that, a fault may end the watch.</summary>
    public async Task StartWatchAsync(string prefix)
    {
        await CallAsync("put", $"{prefix}before", "");
        RunInBackground("watch", prefix);
        await Wait.UntilAsync(() => HasSeen($"{prefix}before"));
    }

    /// <summary>
    /// Whether the event has arrived, with any value if none is given. Fails if a watch or a worker has ended.
    /// </summary>
    public bool HasSeen(string name, string? value = null)
    {
        if (_background.FirstOrDefault(static call => call.IsCompletedSuccessfully) is { } ended)
        {
            Assert.Fail($"a watch or a worker has ended: {ended.Result}");
        }

        return Events.Any(one => one.Name == name && (value is null || one.Value == value));
    }

    /// <summary>Stops or continues the process.</summary>
    public Task SignalAsync(string signal) => Monitoring.Tools.RunAsync("sh", "-c", $"kill -{signal} {_process.Id}");

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    private static string Built(string path)
    {
        OptionalTool.Require(Path.Exists($"{Programs.RepositoryRoot}/{path}"), $"eng/clients.sh has not built {path}");
        return $"{Programs.RepositoryRoot}/{path}";
    }

    private void OnLine(string? line)
    {
        string[]? words = line is null ? null : JsonSerializer.Deserialize<string[]>(line);
        if (words is ["event", var name, var value])
        {
            Events.Enqueue((name, value));
        }
        else if (words is [var id, var outcome, var text] && _open.TryRemove(id, out TaskCompletionSource<Reply>? call))
        {
            call.SetResult(new Reply(outcome, text));
        }
        else if (line is null)
        {
            _open.Values.ToList().ForEach(static one => one.TrySetResult(new Reply("ended", "the driver has ended")));
        }
    }
}
