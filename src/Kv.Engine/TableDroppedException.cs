namespace Kv.Engine;

/// <summary>
/// The snapshot or iterator is older than the drop of a table, so it could miss rows (Drop law). This says nothing
/// about the keys that were to be read: a new snapshot or iterator shows what is there.
/// </summary>
public sealed class TableDroppedException()
    : EngineDamagedException("the read was interrupted by the removal of a corrupt table; try again", table: null)
{
    /// <summary>Repeats a read that opens its own snapshot or iterators, until no drop has interrupted it.</summary>
    public static TResult Repeat<TResult>(Func<TResult> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        while (true)
        {
            try
            {
                return read();
            }
            catch (TableDroppedException)
            {
                // Each repetition needs another drop.
            }
        }
    }
}
