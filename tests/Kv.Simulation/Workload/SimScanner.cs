// Owns the transactions of one client that scan: capped bookings with an index, a moving row, a queue of jobs, and rows
// with short TTLs. They go by the same parts of the client as those of programs.
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;

namespace Kv.Simulation.Workload;

/// <param name="pump">The client's.</param>
/// <param name="events">Of the run.</param>
/// <param name="random">The client's.</param>
/// <param name="book">Judges what was seen.</param>
/// <param name="begin">Opens an operation: its name, and whether it writes.</param>
/// <param name="end">Ends it, by its last step and whether it has committed.</param>
internal sealed class SimScanner(
    ClientPump pump, EventQueue events, DeterministicRandom random, RangeBook book,
    Func<string, bool, SimOperation> begin, Action<SimOperation, ClientOperation?, bool> end)
{
    private const int SeatsMax = 3;
    private const int FirstSeat = 112;
    private const int RoomSlots = 20;
    private const int FirstJob = 160;
    private const int JobSlots = 32;

    /// <summary>The index entry of a seat is this far below it.</summary>
    private const int IndexDistance = 96;

    private static readonly KvRange Seats = RangeBook.RangeOf(FirstSeat, FirstSeat + (2 * RoomSlots));
    private static readonly KvRange Index = RangeBook.RangeOf(0, 64);
    private static readonly KvRange Jobs = RangeBook.RangeOf(FirstJob, FirstJob + JobSlots);
    private static readonly KvRange Expiring = RangeBook.RangeOf(RangeBook.FirstExpiringSlot, 255);

    /// <summary>All rows without a TTL.</summary>
    public static KvRange Lasting => RangeBook.RangeOf(0, RangeBook.FirstExpiringSlot);

    public void Act()
    {
        switch (random.Next(12))
        {
            case < 3:
                Start("booking", isWrite: true, Book);
                break;
            case 3:
                Start("seat move", isWrite: true, Move);
                break;
            case < 6:
                AddJob();
                break;
            case < 8:
                Start("job", isWrite: true, TakeJob);
                break;
            case 8:
                PutExpiring();
                break;
            default:
                Start("range look", isWrite: false, Look);
                break;
        }
    }

    /// <summary>Nothing but the range keeps two bookers of different seats apart.</summary>
    private void Book(SimScanRun run)
    {
        int first = FirstSeat + (RoomSlots * random.Next(2));
        run.Scan(new ScanShape(RangeBook.RangeOf(first, first + RoomSlots)), seats =>
        {
            bool hasRoom = seats.Count < SeatsMax;
            SetSeat(run, hasRoom ? first + random.Next(RoomSlots) : SlotOf(seats[random.Next(seats.Count)]), hasRoom);
            run.Scan(new ScanShape(Expiring, Limit: random.Chance(0.4) ? null : 0), _ => run.Commit());
        });
    }

    private void Move(SimScanRun run) => run.Scan(new ScanShape(Seats, Reverse: random.Chance(0.5)), seats =>
    {
        foreach (KeyValueEntry seat in seats.Take(1))
        {
            SetSeat(run, SlotOf(seat), isTaken: false);
        }

        SetSeat(run, FirstSeat + random.Next(2 * RoomSlots), isTaken: true);
        run.Commit();
    });

    /// <summary>The limit counts rows after the transaction's own writes.</summary>
    private void TakeJob(SimScanRun run)
    {
        if (random.Chance(0.3))
        {
            run.Write(FirstJob + random.Next(JobSlots), isPut: random.Chance(0.5));
        }

        run.Scan(new ScanShape(Jobs, random.Next(1, 3), Reverse: random.Chance(0.5)), jobs =>
        {
            // A job that stays is protected by the range alone.
            foreach (KeyValueEntry job in jobs.Take(random.Next(3)))
            {
                run.Write(SlotOf(job), isPut: false);
            }

            run.Write(FirstJob + JobSlots + random.Next(8), isPut: true);
            run.Commit();
        });
    }

    private void Look(SimScanRun run)
    {
        int shape = random.Next(4);
        int? limit = random.Chance(0.3) ? random.Next(1, 4) : null;
        run.Scan(new ScanShape(shape == 0 ? Jobs : Seats, limit, Reverse: random.Chance(0.5)), rows =>
        {
            if (shape == 1)
            {
                run.Scan(new ScanShape(Index), _ => run.Commit());
            }
            else if (shape == 2)
            {
                // Of any seat: a row that has come since the scan must not pass.
                int seat = random.Chance(0.5) && rows.Count > 0 ? SlotOf(rows[0]) : FirstSeat + random.Next(RoomSlots);
                run.Get(seat - (random.Chance(0.7) ? IndexDistance : 0), run.Commit);
            }
            else
            {
                run.Commit();
            }
        });
    }

    private void AddJob()
    {
        SimOperation operation = begin("job put", true);
        Mutation put = SimScanRun.NewPut(RangeBook.KeyOf(FirstJob + random.Next(JobSlots)), operation);
        book.NoteWrite(book.Begin(operation), put);
        pump.Submit(WriteOperation.Of(put, completed: done => end(operation, done, true)));
    }

    /// <summary>Puts a row that nobody writes again, and looks until it has expired.</summary>
    private void PutExpiring()
    {
        SimOperation operation = begin("expiring row", true);
        int slot = random.Next(RangeBook.FirstExpiringSlot, 255);
        byte[] key = [.. RangeBook.KeyOf(slot), .. BitConverter.GetBytes(operation.Id)];
        Mutation put = SimScanRun.NewPut(key, operation);
        (put.Kind, put.TtlMs) = (MutationKind.PutExpiring, (ulong)random.Next(20, 600));
        int looksLeft = 6;
        pump.Submit(WriteOperation.Of(put, completed: done =>
        {
            end(operation, done, true);
            if (done.Error is null)
            {
                events.After(1_000_000L * (long)put.TtlMs, "expiry look", LookAgain);
            }
        }));

        void LookAgain() => pump.Submit(new GetOperation(key)
        {
            Completed = done =>
            {
                if (done is GetOperation { Error: null, Found: false })
                {
                    book.NoteExpired(put.Key);
                }
                else if (--looksLeft > 0)
                {
                    events.After(20_000_000, "expiry look", LookAgain);
                }
            },
        });
    }

    private static void SetSeat(SimScanRun run, int slot, bool isTaken)
    {
        run.Write(slot, isTaken);
        run.Write(slot - IndexDistance, isTaken);
    }

    private static int SlotOf(KeyValueEntry row) => row.Key.Span[2];

    /// <summary>After a conflict it may run again with a reservation, as a program's transaction does.</summary>
    private void Start(string name, bool isWrite, Action<SimScanRun> work)
    {
        SimOperation operation = begin(name, isWrite);
        bool mayRunAgain = random.Chance(0.5);
        work(NewRun(book.Begin(operation)));

        SimScanRun NewRun(RangeScript script) => new(pump, events, random, book, script, (run, done, committed) =>
        {
            if (committed || done?.Error is not null || !mayRunAgain)
            {
                end(operation, done, committed);
                return;
            }

            mayRunAgain = false;
            book.Restart(script);
            SimScanRun next = NewRun(script);
            next.Reserve(run.KeysToReserve(), () => work(next));
        });
    }
}
