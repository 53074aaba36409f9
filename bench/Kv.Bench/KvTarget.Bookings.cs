using Kv.Client;

namespace Kv.Bench;

// The project leaves this file out when it is built with a client whose transactions cannot scan.
internal sealed partial class KvTarget
{
    public Task<int> BookAsync(byte[] start, byte[] end, byte[] seat, int seatsMax) => client.TransactAsync(async tx =>
    {
        IReadOnlyList<KeyValueEntry> seats = await tx.ScanAsync(new KvRange(start, end));
        if (seats.Count >= seatsMax)
        {
            tx.Delete(seats[0].Key);
        }

        tx.Put(seat, "");
        return seats.Count;
    });
}
