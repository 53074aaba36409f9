// Owns the seam through which a test pauses one thread while the others run. Invariant: outside such a test no place
// pauses.
using System.Runtime.CompilerServices;

namespace Kv.Base;

/// <summary>
/// Marks the places where a thread touches state that it shares, and where a scheduler may therefore do harm by pausing
/// it. The simulator runs one thread at a time, so it skips a place under a lock of a store's parts. Under any other
/// lock there must be none.
/// </summary>
public static class Preemption
{
    [ThreadStatic]
    private static Action<string>? _pause;

    // Saves the access to thread-local storage in a process that has armed no thread.
    private static bool _isUsed;

    /// <summary>Other threads may run here, and time may pass.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void At(string place)
    {
        if (_isUsed)
        {
            Pause(place);
        }
    }

    /// <summary>Returns a value that was just read from shared state. Other threads may change that first.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static T After<T>(string place, T value)
    {
        At(place);
        return value;
    }

    /// <summary>Calls <paramref name="pause"/> at each place that this thread passes. Null ends that.</summary>
    public static void Arm(Action<string>? pause)
    {
        _isUsed = true;
        _pause = pause;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Pause(string place) => _pause?.Invoke(place);
}
