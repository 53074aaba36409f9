using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;
using Kv.Testing.History;

namespace Kv.Simulation.Workload;

/// <summary>
/// Views of everything. Whatever one shows, however much later it is read, was there at one moment while it was opened:
/// so it counts as a transaction that has read all keys then.
/// </summary>
public sealed partial class SimClient
{
    /// <summary>The slowest links take half a second for what has to be said meanwhile.</summary>
    private const int PauseOfWritersMs = 3_000;

    private void View()
    {
        SimOperation operation = BeginOperation("view", isWrite: false);
        LedgerEntry entry = _ledger.Begin(operation);
        _pump.Submit(new OpenViewOperation
        {
            Start = default,
            End = default,
            PauseMs = PauseOfWritersMs,
            Completed = done =>
            {
                if (done.Error is not null)
                {
                    End(operation, done);
                    return;
                }

                Instant openedAt = _events.Now;
                IReadOnlyList<ViewPart> parts = ((OpenViewOperation)done).Parts;
                var rows = new SortedDictionary<byte[], ViewRow>(KeyOrder.Instance);
                ReadView(parts, 0, default, rows, last =>
                {
                    _pump.Submit(new TellViewOperation(parts, keeps: false));
                    End(operation, last);
                    operation.EndedAt = openedAt;
                    if (operation.Outcome == SimOutcome.Ok)
                    {
                        NoteView(operation, entry, rows);
                    }
                });
            },
        });
    }

    /// <summary>Page by page, with time between them in which much is written.</summary>
    private void ReadView(
        IReadOnlyList<ViewPart> parts, int place, ReadOnlyMemory<byte> start, SortedDictionary<byte[], ViewRow> rows,
        Action<ClientOperation> ended)
    {
        ViewPart part = parts[place];
        _pump.Submit(new ViewPageOperation
        {
            Part = part,
            Start = start.IsEmpty ? part.Start : start,
            End = part.End,
            Sequences = _random.Chance(0.5),
            Completed = done =>
            {
                var page = (ViewPageOperation)done;
                foreach (ViewRow row in page.Rows.Where(static row => row.Found))
                {
                    rows.Add(row.Key.ToByteArray(), row);
                }

                if (done.Error is not null || (page.NextKey is null && place == parts.Count - 1))
                {
                    ended(done);
                    return;
                }

                _events.After(_stopped ? 1 : 1_000_000L * _random.Next(1, PauseMsMax), _nextName, () =>
                {
                    _pump.Submit(new TellViewOperation(parts, keeps: true));
                    ReadView(parts, page.NextKey is null ? place + 1 : place, page.NextKey ?? default, rows, ended);
                });
            },
        });
    }

    private void NoteView(SimOperation operation, LedgerEntry entry, SortedDictionary<byte[], ViewRow> rows)
    {
        foreach (byte[] key in _ledger.Keys)
        {
            entry.Read[key] = rows.TryGetValue(key, out ViewRow? row) ? Text(row.Value) : "";
        }

        string band = RangeBook.TextOf(rows.Values.Where(static row => SimScanner.Lasting.Contains(row.Key.Memory))
            .Select(static row => (row.Key.Memory, row.Value.Memory)));
        _ranges.Begin(operation).Steps.Add(new RangeStep(Write: null, SimScanner.Lasting, Rows: band));
        for (int key = 0; key < _keys.Count; key++)
        {
            AddSeen(operation, key, OperationKind.Get, rows.TryGetValue(_keys[key], out ViewRow? row)
                ? new Observation(true, Text(row.Value), (long)row.Revision)
                : new Observation(false));
        }
    }

    private static string Text(ByteString value) => Encoding.ASCII.GetString(value.Span);
}
