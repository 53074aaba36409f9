using Kv.Client;

namespace Kv.Tour;

/// <summary>Many guests want a seat in one room at once. A scan in their transactions keeps the room's limit.</summary>
internal sealed class BookingSteps(KvClient client, Checks checks)
{
    private const int Guests = 20;
    private const int Seats = 3;

    private static readonly KvRange Room = KvTuple.Range("seat", "blue room");

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        bool[] booked = await Task.WhenAll(Enumerable.Range(1, Guests).Select(
            guest => client.TransactAsync(tx => BookAsync(tx, guest), cancellationToken)));
        int taken = await client.TransactAsync(async tx => (await tx.ScanAsync(Room)).Count, cancellationToken);
        int told = booked.Count(static hasSeat => hasSeat);
        checks.Check(
            (taken, told) == (Seats, Seats), $"{Guests} guests book {Seats} seats at once: {told} get one of {taken}");
        await client.DeleteRangeAsync(Room, cancellationToken);
    }

    private static async Task<bool> BookAsync(KvTransaction tx, int guest)
    {
        if ((await tx.ScanAsync(Room)).Count >= Seats)
        {
            return false;
        }

        tx.Put(KvTuple.Pack("seat", "blue room", guest), "");
        return true;
    }
}
