using System.Globalization;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Workload;

/// <summary>One run of a transaction that scans. It writes each step into its script.</summary>
internal sealed class SimScanRun(
    ClientPump pump, EventQueue events, DeterministicRandom random, RangeBook book, RangeScript script,
    Action<SimScanRun, ClientOperation?, bool> ended)
{
    private readonly TransactionDraft _draft = new();
    private ReservedKey[] _reserved = [];
    private ulong _reservation;

    public static Mutation NewPut(byte[] key, SimOperation writer) => new()
    {
        Key = ByteString.CopyFrom(key),
        Value = ByteString.CopyFromUtf8(writer.Id.ToString(CultureInfo.InvariantCulture)),
    };

    public ReservedKey[] KeysToReserve() => _draft.KeysToReserve();

    public void Reserve(ReservedKey[] keys, Action then)
    {
        (_reserved, _reservation) = (keys, random.NextUInt64() | 1);
        pump.Submit(
            new ReserveOperation(keys, _reservation, ReservationAction.Reserve) { Completed = Then(_ => then()) });
    }

    public void Write(int slot, bool isPut)
    {
        Mutation write = isPut
            ? NewPut(RangeBook.KeyOf(slot), script.Operation)
            : new Mutation { Kind = MutationKind.Delete, Key = ByteString.CopyFrom(RangeBook.KeyOf(slot)) };
        book.NoteWrite(script, write);
        _draft.Write(write);
    }

    /// <summary>Before any write.</summary>
    public void Get(int slot, Action then) => pump.Submit(new GetOperation(RangeBook.KeyOf(slot))
    {
        Completed = Then(done =>
        {
            var get = (GetOperation)done;
            _draft.NoteRead(get.Key.Span, get.Revision);
            script.Steps.Add(new RangeStep(
                Write: null, KvRange.Key(get.Key), Rows: RangeBook.TextOf(get.Found ? [(get.Key, get.Value)] : [])));
            then();
        }),
    });

    public void Scan(ScanShape shape, Action<List<KeyValueEntry>> then)
    {
        TransactionScan scan = _draft.BeginScan(shape);
        ReadOn();

        void ReadOn()
        {
            if (!scan.IsDone)
            {
                pump.Submit(scan.NextPage(completed: Then(done =>
                {
                    scan.Add((ScanPageOperation)done);
                    ReadOn();
                })));
                return;
            }

            _draft.NoteScan(scan);
            List<KeyValueEntry> rows = scan.ToRows(prefix: default);
            ILookup<bool, KeyValueEntry> byTtl = rows.ToLookup(static row => row.TimeToLive is not null);
            script.SeenExpiring.AddRange(byTtl[true].Select(static row => ByteString.CopyFrom(row.Key.Span)));
            string text = RangeBook.TextOf(byTtl[false].Select(static row => (row.Key, row.Value)));
            script.Steps.Add(new RangeStep(Write: null, shape.Range, shape.Limit, shape.Reverse, text));
            then(rows);
        }
    }

    public void Commit()
    {
        var turn = new CommitTurn(
            events.Now.MsSince(script.Operation.CalledAt), _reservation, _reservation == 0 && _draft.DependsOnReads);
        Go(_draft.Commit(turn, out bool committed, completed: Then(Continue)), done: null, committed);

        void Continue(ClientOperation done) => Go(_draft.Continue(done, turn, out bool outcome), done, outcome);
    }

    private void Go(ClientOperation? next, ClientOperation? done, bool committed)
    {
        if (next is null)
        {
            End(done, committed);
        }
        else
        {
            pump.Submit(next);
        }
    }

    /// <summary>Programs may take their time between two steps: then much has changed.</summary>
    private Action<ClientOperation> Then(Action<ClientOperation> next) => done =>
    {
        if (done.Error is not null)
        {
            End(done, committed: false);
        }
        else if (done is not CommitOperation && random.Chance(0.2))
        {
            events.After(1_000_000L * random.Next(1, 200), "scan pause", () => next(done));
        }
        else
        {
            next(done);
        }
    };

    private void End(ClientOperation? done, bool committed)
    {
        if (_reservation != 0 && !(committed && done is CommitOperation))
        {
            pump.Submit(new ReserveOperation(_reserved, _reservation, ReservationAction.Release));
        }

        ended(this, done, committed);
    }
}
