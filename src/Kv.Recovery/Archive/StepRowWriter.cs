using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;
using Kv.Recovery.Standby;

namespace Kv.Recovery.Archive;

/// <summary>Reads marked rows from a view, and writes them into the file of one step, as a backup has them.</summary>
/// <param name="view">Of the step.</param>
/// <param name="file">Gets the rows.</param>
/// <param name="step">Its number.</param>
/// <param name="checkSize">Is called as the file grows, and throws to end the step.</param>
internal sealed class StepRowWriter(ViewReader view, StepFileWriter file, long step, Action checkSize)
{
    private const int BytesPerCheck = 256 << 10;

    private readonly DateTimeOffset _regionTime = ViewReader.TimeOf(view.Parts.Max(static part => part.RegionTime));

    /// <summary>1 for the keys of a cleared range. A catch-up marks a range in many pieces, which this joins.</summary>
    private RevisionMap _cleared = RevisionMap.Zero;

    private long _checkedBytes;

    public IReadOnlyList<ClearedRange> Clears =>
    [
        .. _cleared.Within(KeyInterval.All).Where(static span => span.Revision != 0)
            .Select(span => new ClearedRange(step, span.Keys)),
    ];

    public async Task WriteAsync(ChangeMarks marks, CancellationToken cancellationToken)
    {
        await foreach (ViewRow row in StepSource.ReadKeysAsync(view, marks.Keys, cancellationToken))
        {
            Add(row);
        }

        foreach (KeyInterval keys in marks.Ranges)
        {
            _cleared = _cleared.With(keys, 1);
            var range = new KvRange(keys.Start.Memory, keys.End.Memory);
            await foreach ((_, ViewRow row) in view.ReadRangeAsync(range, sequences: true, cancellationToken))
            {
                Add(row);
            }
        }
    }

    private void Add(ViewRow row)
    {
        file.Add(new StepRow(step, LeasedRows.AsDataUnlessLock(ViewReader.Convert(row), _regionTime)));
        if (file.Bytes - _checkedBytes >= BytesPerCheck)
        {
            _checkedBytes = file.Bytes;
            checkSize();
        }
    }
}
