using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>
/// Finds the primary's locks during a switchover. One early view is searched, and later steps show each new lock, so
/// the pause of writes does not grow with the data.
/// </summary>
internal sealed class HeldLocks
{
    private readonly HashSet<ByteString> _keys = [];

    public void Note(ViewRow row)
    {
        if (IsLock(row))
        {
            _keys.Add(row.Key);
        }
    }

    public async Task SearchAsync(ViewReader view, CancellationToken cancellationToken)
    {
        await foreach (ViewRow row in view.ReadLeasesAsync(cancellationToken))
        {
            Note(row);
        }
    }

    /// <summary>The locks of the last step's view.</summary>
    public ValueTask<List<KvViewRow>> ReadAsync(ViewReader view, CancellationToken cancellationToken) =>
        view.ReadKeysAsync(_keys, sequences: false, cancellationToken)
            .Where(IsLock).Select(static row => ViewReader.Convert(row)).ToListAsync(cancellationToken);

    private static bool IsLock(ViewRow row) => row.LeaseMs > 0 && Protocol.LockMarks.HasMark(row.Value.Span);
}
