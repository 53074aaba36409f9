using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Cluster.Tests.Foreign;
using Kv.Workers;

namespace Kv.Cluster.Tests.Queues;

/// <summary>Starts .NET and Python workers of the queue "jobs", and counts how often each job's handler ran.</summary>
internal sealed class WorkerProcesses(IReadOnlyList<string> seeds, int claimSeconds, int attempts)
{
    private readonly ConcurrentDictionary<bool, int> _runsByLanguage = new();

    public bool HaveBothLanguagesWorked => _runsByLanguage.Count(static language => language.Value >= 100) == 2;

    public ConcurrentDictionary<string, int> Runs { get; } = new();

    public Process Start(bool isPython, int clockOffsetSeconds = 0)
    {
        OptionalTool.Require(PythonClientTests.Python.Value is not null, "python's gRPC is missing");
        string package = $"{Programs.RepositoryRoot}/clients/python";
        string[] words = ["jobs", string.Join(',', seeds), $"{clockOffsetSeconds}", $"{claimSeconds}", $"{attempts}"];
        ProcessStartInfo start = isPython
            ? new(PythonClientTests.Python.Value!, ["-B", $"{package}/tests/programs/worker.py", .. words])
            : new(Path.ChangeExtension(typeof(ShiftedClock).Assembly.Location, null), words);
        start.Environment["PYTHONPATH"] = $"{package}/src";
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        Process worker = TestScope.Start(start);
        var errors = new ConcurrentQueue<string?>();
        TestScope.Current.OnFailure($"worker {worker.Id}", () => string.Join('\n', errors.TakeLast(10)));
        worker.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data);
        worker.OutputDataReceived += (_, line) =>
        {
            if (line.Data is { } job)
            {
                _runsByLanguage.AddOrUpdate(isPython, 1, static (_, count) => count + 1);
                Runs.AddOrUpdate(job, 1, static (_, count) => count + 1);
            }
        };
        worker.BeginErrorReadLine();
        worker.BeginOutputReadLine();
        return worker;
    }
}
