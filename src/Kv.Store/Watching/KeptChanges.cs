using Kv.Store.Meta;

namespace Kv.Store.Watching;

/// <summary>The replicated state of the Change law. The default is a region that remembers no deletes.</summary>
/// <param name="Until">Up to this region time changes are recorded. The first delete after it drops this state.</param>
/// <param name="Floor">Every delete of a higher revision has left a note.</param>
internal readonly record struct KeptChanges(ulong Until, ulong Floor)
{
    public bool Exists => Until != 0;

    /// <summary>A region without this state remembers no delete up to its revision.</summary>
    public static ulong FloorOf(in AppliedState state) => state.Kept.Exists ? state.Kept.Floor : state.Revision;

    public static KeptChanges Extended(in AppliedState state, ulong until) =>
        new(Math.Max(state.Kept.Until, until), FloorOf(state));

    public static KeptChanges Merged(in AppliedState a, in AppliedState b) => a.Kept.Exists || b.Kept.Exists
        ? new KeptChanges(Math.Max(a.Kept.Until, b.Kept.Until), Math.Max(FloorOf(a), FloorOf(b)))
        : default;
}
