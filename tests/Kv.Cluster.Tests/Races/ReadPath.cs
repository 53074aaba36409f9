using System.Diagnostics;

namespace Kv.Cluster.Tests.Races;

/// <summary>One kind of read through one port.</summary>
internal sealed class ReadPath
{
    /// <summary>The bound of the paths that allow stale reads.</summary>
    public const int StalenessMs = 50;

    private readonly Func<ReadTarget, Task<(KeyStates Key, string? Value)[]>> _read;
    private long _judged;

    /// <summary>A read of one key.</summary>
    public ReadPath(string name, Func<ReadTarget, Task<string?>> read) =>
        (Name, _read) = (name, async target => [(target.States, await read(target))]);

    /// <summary>A read of a group, with one result for each key.</summary>
    public ReadPath(string name, Func<ReadTarget, Task<string?[]>> read) =>
        (Name, _read) = (name, async target => [.. target.Group.Keys.Zip(await read(target))]);

    public string Name { get; }

    public bool IsStale { get; init; }

    public long Judged => Interlocked.Read(ref _judged);

    public string LastError { get; private set; } = "none";

    /// <summary>Fails the test for a wrong result, but not for an error.</summary>
    public async Task ReadAndJudgeAsync(ReadTarget target)
    {
        long began = Stopwatch.GetTimestamp();
        try
        {
            foreach ((KeyStates key, string? value) in await _read(target))
            {
                key.Judge(value, began, Name, TimeSpan.FromMilliseconds(IsStale ? StalenessMs : 0));
                Interlocked.Increment(ref _judged);
            }
        }
        catch (Exception e) when (Connections.IsCallError(e))
        {
            LastError = e.Message;
        }
    }
}
