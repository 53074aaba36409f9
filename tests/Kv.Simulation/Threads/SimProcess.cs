// Owns what the preempter knows of one incarnation of a store.
using System.Reflection;
using Kv.Store;

namespace Kv.Simulation.Threads;

public sealed class SimProcess(string name, SimMachine machine, LocalStore store, Preempter preempter)
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private List<Lock>? _locks;

    public string Name => name;

    public SimMachine Machine => machine;

    public bool HasEnded { get; set; }

    /// <summary>Checks the state that the other threads are about to see.</summary>
    public required Action OnPause { get; init; }

    /// <summary>The nanoseconds for which a fault pauses this thread at this place; null = none does.</summary>
    public required Func<string, string, long?> ForcedPause { get; init; }

    /// <summary>Such a thread must not pause: the next one to want the lock would block the whole world.</summary>
    public bool HoldsLock => (_locks ??= FindLocks(store)).Exists(static one => one.IsHeldByCurrentThread);

    /// <inheritdoc cref="Preempter.Run"/>
    public void Run(string thread, Action run) => preempter.Run(this, thread, run);

    /// <summary>The locks of the store's parts, found by their fields, so that no list can miss a new one.</summary>
    private static List<Lock> FindLocks(LocalStore store)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance) { store };
        var parts = new Stack<object>(seen);
        while (parts.TryPop(out object? part))
        {
            foreach (FieldInfo field in part.GetType().GetFields(Fields))
            {
                if (!field.FieldType.IsValueType && field.GetValue(part) is { } value && seen.Add(value)
                    && value.GetType().Assembly == typeof(LocalStore).Assembly)
                {
                    parts.Push(value);
                }
            }
        }

        return [.. seen.OfType<Lock>()];
    }
}
