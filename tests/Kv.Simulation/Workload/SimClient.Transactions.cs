using System.Globalization;
using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Workload;

/// <summary>
/// Transactions over lists, to which everybody appends words that nobody else does, and over accounts, between which
/// money moves. They go by the same parts of the client as those of programs.
/// </summary>
public sealed partial class SimClient
{
    private const int ListsPerTransactionMax = 4;

    /// <summary>Programs may take their time between two reads: then much has changed.</summary>
    private const int PauseMsMax = 400;

    private void Transact()
    {
        double what = _random.NextDouble();
        if (_load.HasHotAccounts)
        {
            UseHotAccounts(transfers: what < 0.8);
        }
        else if (what < 0.15)
        {
            TouchOneList();
        }
        else if (what < 0.55)
        {
            ChangeLists();
        }
        else if (what < 0.75)
        {
            Transfer(
                _ledger.Account(_random.Next(_ledger.AccountCount)),
                _ledger.Account(_random.Next(_ledger.AccountCount)));
        }
        else if (what < 0.9)
        {
            LookForToken(moves: _random.Chance(0.5));
        }
        else
        {
            byte[][] all = [.. Enumerable.Range(0, _ledger.AccountCount).Select(_ledger.Account)];
            Run("sum", isWrite: false, all, static (_, _) => { });
        }
    }

    /// <summary>Plain operations see transactions whole, too.</summary>
    private void TouchOneList()
    {
        byte[] key = _ledger.List(_random.Next(_ledger.ListCount));
        bool appends = _random.Chance(0.4);
        SimOperation operation = BeginOperation(appends ? "list append" : "list get", isWrite: appends);
        LedgerEntry entry = _ledger.Begin(operation);
        if (appends)
        {
            string word = NewWord(operation);
            entry.Appended[key] = word;
            _pump.Submit(WriteOperation.Of(AppendOf(key, word), completed: done => End(operation, done)));
            return;
        }

        _pump.Submit(new GetOperation(key)
        {
            Completed = done =>
            {
                entry.Read[key] = Encoding.ASCII.GetString(((GetOperation)done).Value.Span);
                End(operation, done);
            },
        });
    }

    private void ChangeLists()
    {
        var reads = new List<byte[]>();
        var appends = new List<(byte[] Key, bool Blind)>();
        for (int i = _random.Next(ListsPerTransactionMax); i >= 0; i--)
        {
            byte[] key = _ledger.List(_random.Next(_ledger.ListCount));
            bool writes = _random.Chance(0.5);
            bool reading = !writes || _random.Chance(0.6);
            if (reads.Contains(key) || appends.Exists(one => one.Key == key))
            {
                continue;
            }

            if (reading)
            {
                reads.Add(key);
            }

            if (writes)
            {
                appends.Add((key, !reading || _random.Chance(0.5)));
            }
        }

        if (reads.Count == 0 && _pump.Session.NewestRegionTime > 0 && _random.Chance(0.5))
        {
            AppendInCopies([.. appends.Select(static one => one.Key)]);
            return;
        }

        Run("lists", appends.Count > 0, reads, (entry, draft) =>
        {
            foreach ((byte[] key, bool blind) in appends)
            {
                string word = NewWord(entry.Operation);
                entry.Appended[key] = word;
                draft.Write(blind ? AppendOf(key, word) : PutOf(key, entry.Read[key] + word));
                entry.Operation.ReadBack = () => ReadListBack(key);
            }
        });
    }

    private void ReadListBack(byte[] key)
    {
        LedgerEntry entry = _ledger.Begin(BeginOperation("list get", isWrite: false));
        ReadByAnyPath(key, (done, value) =>
        {
            entry.Read[key] = value ?? "";
            End(entry.Operation, done);
        });
    }

    /// <summary>Three copies with one idempotency key, as when a caller retries through other stores.</summary>
    private void AppendInCopies(byte[][] keys)
    {
        SimOperation operation = BeginOperation("copies", isWrite: true);
        LedgerEntry entry = _ledger.Begin(operation);
        Mutation[] appends = [.. keys.Select(key => AppendOf(key, entry.Appended[key] = NewWord(operation)))];
        TransactionId once = IdempotencyKeys.IdOf("", NewWord(operation), new(), _pump.Session.NewestRegionTime);
        var copies = new List<CommitOperation>();
        Send();
        Send();

        void Send() => _pump.Submit(new CommitOperation(appends) { Once = once, Completed = OnCompleted });

        void OnCompleted(ClientOperation done)
        {
            copies.Add((CommitOperation)done);
            if (copies.Count == 2)
            {
                _events.After(1_000_000L * _random.Next(1, PauseMsMax), _nextName, Send);
            }
            else if (copies.Count == 3)
            {
                CommitOperation? telling = copies.Find(static copy => copy.Committed)
                    ?? copies.Find(static copy => copy.Error is KvException { MaybeApplied: true });
                EndTransaction(entry, telling, telling is { Committed: true });
            }
        }
    }

    private void UseHotAccounts(bool transfers)
    {
        (byte[] first, byte[] last) = (_ledger.Account(0), _ledger.Account(_ledger.AccountCount - 1));
        if (transfers)
        {
            Transfer(first, last);
        }
        else
        {
            Run("get", isWrite: false, [first], static (_, _) => { });
        }
    }

    private void Transfer(byte[] from, byte[] to)
    {
        if (from == to)
        {
            Next();
            return;
        }

        int amount = _random.Next(1, 100);
        bool reads = _random.Chance(0.6);
        Run("transfer", isWrite: true, reads ? [from, to] : [], (entry, draft) =>
        {
            foreach ((byte[] key, int by) in new[] { (from, -amount), (to, amount) })
            {
                draft.Write(reads
                    ? PutOf(key, (Ledger.NumberOf(entry.Read[key]) + by).ToString(CultureInfo.InvariantCulture))
                    : new Mutation { Kind = MutationKind.Add, Key = ByteString.CopyFrom(key), Number = by });
            }
        });
    }

    private void LookForToken(bool moves)
    {
        IReadOnlyList<byte[]> places = _ledger.TokenPlaces;
        byte[] to = places[_random.Next(places.Count)];
        Run(moves ? "token" : "token look", moves, places, (entry, draft) =>
        {
            foreach (byte[] place in moves ? places : [])
            {
                if (place != to && entry.Read[place].Length > 0)
                {
                    draft.Write(DeleteOf(place));
                }
            }

            if (moves && entry.Read[to].Length == 0)
            {
                draft.Write(PutOf(to, "here"));
            }
        });
    }

    /// <summary>
    /// Reads one key after the other, then writes what <paramref name="write"/> makes of them, and commits.
    /// </summary>
    private void Run(
        string name, bool isWrite, IReadOnlyList<byte[]> reads, Action<LedgerEntry, TransactionDraft> write)
    {
        SimOperation operation = BeginOperation(name, isWrite);
        LedgerEntry entry = _ledger.Begin(operation);
        var draft = new TransactionDraft();
        bool pauses = name == "token look";

        // As a program's first run does, or as one after a conflict.
        bool reserves = !pauses && reads.Count > 1 && (_load.HasHotAccounts || _random.Chance(0.4));
        ReservedKey[] reserved = reserves
            ? [.. reads.Order(KeyOrder.Instance).Select(key => new ReservedKey(ByteString.CopyFrom(key), !isWrite))]
            : [];
        ulong reservation = reserves ? _random.NextUInt64() | 1 : 0;
        Reserve(entry, draft, reserved, reservation, () => ReadNext(0));

        void ReadNext(int place)
        {
            if (place == reads.Count)
            {
                write(entry, draft);
                long waitedMs = _events.Now.MsSince(operation.CalledAt);
                Commit(
                    entry, draft, new CommitTurn(waitedMs, reservation, !reserves && draft.DependsOnReads), reserved);
                return;
            }

            byte[] key = reads[place];
            if (entry.Read.ContainsKey(key))
            {
                ReadNext(place + 1);
                return;
            }

            _pump.Submit(new GetOperation(key)
            {
                Completed = done =>
                {
                    if (done.Error is not null)
                    {
                        EndTransaction(entry, done, committed: false);
                        return;
                    }

                    var get = (GetOperation)done;
                    entry.Read[key] = Encoding.ASCII.GetString(get.Value.Span);
                    draft.NoteRead(key, get.Revision);
                    if (pauses)
                    {
                        _events.After(1_000_000L * _random.Next(1, PauseMsMax), _nextName, () => ReadNext(place + 1));
                    }
                    else
                    {
                        ReadNext(place + 1);
                    }
                },
            });
        }
    }

    private void Reserve(LedgerEntry entry, TransactionDraft draft, ReservedKey[] keys, ulong id, Action then)
    {
        if (keys.Length == 0)
        {
            then();
            return;
        }

        _pump.Submit(new ReserveOperation(keys, id, ReservationAction.Reserve)
        {
            Completed = done =>
            {
                if (done.Error is not null)
                {
                    EndTransaction(entry, done, committed: false);
                    return;
                }

                foreach ((ByteString key, GetResult read) in ((ReserveOperation)done).Values)
                {
                    entry.Read[key.ToByteArray()] = read.Value.ToString(Encoding.ASCII);
                    draft.NoteRead(key.Span, read.Revision);
                }

                then();
            },
        });
    }

    private void Commit(LedgerEntry entry, TransactionDraft draft, CommitTurn turn, ReservedKey[] reserved)
    {
        ClientOperation? commit = draft.Commit(
            turn, out bool committed, completed: done => Finish(done, done.Error is null && draft.HasCommitted(done)));
        if (commit is null)
        {
            Finish(done: null, committed);
        }
        else
        {
            _pump.Submit(commit);
        }

        void Finish(ClientOperation? done, bool hasCommitted)
        {
            if (reserved.Length > 0 && !(hasCommitted && done is CommitOperation))
            {
                _pump.Submit(new ReserveOperation(reserved, turn.Reservation, ReservationAction.Release));
            }

            EndTransaction(entry, done, hasCommitted);
        }
    }

    private void EndTransaction(LedgerEntry entry, ClientOperation? done, bool committed) =>
        EndTransaction(entry.Operation, done, committed);

    private void EndTransaction(SimOperation operation, ClientOperation? done, bool committed)
    {
        End(operation, done);
        if (operation.Outcome == SimOutcome.Ok && !committed)
        {
            operation.Outcome = SimOutcome.Refused;
        }
    }

    private void ReadLedger()
    {
        foreach (byte[] key in _ledger.Keys)
        {
            SimOperation operation = BeginOperation("get", isWrite: false);
            _pump.Submit(new GetOperation(key)
            {
                Completed = done =>
                {
                    End(operation, done);
                    if (operation.Outcome == SimOutcome.Ok)
                    {
                        _ledger.NoteFinal(key, Encoding.ASCII.GetString(((GetOperation)done).Value.Span));
                    }
                },
            });
        }
    }

    private string NewWord(SimOperation operation) =>
        string.Create(CultureInfo.InvariantCulture, $"c{_number}.{operation.Id};");

    private static Mutation AppendOf(byte[] key, string word) => new()
    {
        Kind = MutationKind.Append,
        Key = ByteString.CopyFrom(key),
        Value = ByteString.CopyFromUtf8(word),
    };

    private static Mutation PutOf(byte[] key, string value) => new()
    {
        Kind = MutationKind.Put,
        Key = ByteString.CopyFrom(key),
        Value = ByteString.CopyFromUtf8(value),
    };
}
