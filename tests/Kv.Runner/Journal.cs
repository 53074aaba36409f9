namespace Kv.Runner;

/// <summary>
/// The result of each test case of a project, by xUnit's id. It is appended at once, so it survives an interruption.
/// </summary>
internal sealed class Journal : IDisposable
{
    private readonly Dictionary<string, bool> _hasFailed = [];
    private readonly StreamWriter _file;

    public Journal(string path)
    {
        foreach (string line in File.Exists(path) ? File.ReadAllLines(path) : [])
        {
            if (line.Split(' ') is [var id, var result and ("failed" or "done")])
            {
                _hasFailed[id] = result == "failed";
            }
        }

        _file = new StreamWriter(path, append: true) { AutoFlush = true };
    }

    public bool HasResult(string id) => _hasFailed.ContainsKey(id);

    public bool HasFailed(string id) => _hasFailed.GetValueOrDefault(id);

    public void Add(string id, bool hasFailed)
    {
        _hasFailed[id] = hasFailed;
        _file.WriteLine($"{id} {(hasFailed ? "failed" : "done")}");
    }

    public void Dispose() => _file.Dispose();
}
