namespace Kv.Protocol;

/// <summary>Remembers a delete for watchers (Change law). The default is no note.</summary>
/// <param name="Revision">Of the delete.</param>
/// <param name="Until">The region time from which the note may be removed.</param>
public readonly record struct DeleteNote(ulong Revision, ulong Until);
