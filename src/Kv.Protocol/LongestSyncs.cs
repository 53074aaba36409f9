// Owns the longest write to the raft log in each of the last seconds, in microseconds. A disk that stutters shows here,
// and not in the median.
namespace Kv.Protocol;

public sealed class LongestSyncs
{
    private const int Seconds = 8;

    private readonly long[] _longest = new long[Seconds];
    private int _current;

    /// <summary>
    /// The mean without the worst second: a process that was frozen once measures a time that says nothing about its
    /// disk. At least 1, since 0 tells other stores that it is not known.
    /// </summary>
    public long Mean { get; private set; } = 1;

    public void Add(long microseconds) => _longest[_current] = Math.Max(_longest[_current], microseconds);

    public void EndSecond()
    {
        Mean = Math.Max(1, (_longest.Sum() - _longest.Max()) / (Seconds - 1));
        _current = (_current + 1) % Seconds;
        _longest[_current] = 0;
    }
}
