// Owns the check that no reader judges a key by a region time without the intents that precede it (Expiry law). Unlike
// a history, it does not need the transaction to commit, or the response to reach its client.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Transactions;

namespace Kv.Simulation.Checks;

internal static class HeldKeyCheck
{
    /// <summary>Returns the check of the response; null = the request's first key has no TTL here.</summary>
    public static Action<Response>? OnRequest(StoreId store, IEngine engine, Request request, Action<string> problem)
    {
        ByteString? asked = request.Get?.Key ?? request.MultiGet?.Keys.FirstOrDefault() ?? OnlyKeyOf(request.Scan);
        if (asked is null || request.Wait?.Action == ReservationAction.Release)
        {
            return null;
        }

        byte[] key = KeySpace.ToInternal(asked.Span);
        if (Find(engine, ColumnFamily.Data, key) is not { } row)
        {
            return null;
        }

        StoredValue.Read(row, out _, out ulong expiry);
        return expiry == 0 ? null : Check;

        void Check(Response response)
        {
            bool isAbsent = response is { Get.Found: false } or { MultiGet.Results: [{ Found: false }, ..] }
                or { Scan: { Rows: [], More: false } };
            if (isAbsent && row.AsSpan().SequenceEqual(Find(engine, ColumnFamily.Data, key))
                && AuxRecord.ReadMarks(Find(engine, ColumnFamily.Aux, key)) is { IsEmpty: false } marks
                && KeyMarks.Decode(marks).Blocking?.RegionTime < expiry)
            {
                problem(
                    $"store {store} reads key {Convert.ToHexString(key)} as expired, although an intent precedes its "
                    + "expiry (Expiry law)");
            }
        }
    }

    private static ByteString? OnlyKeyOf(ScanRequest? scan) =>
        scan is not null && scan.EndKey.SequenceEqual([.. scan.StartKey, (byte)0]) ? scan.StartKey : null;

    private static byte[]? Find(IEngine engine, ColumnFamily family, byte[] key)
    {
        try
        {
            return engine.Get(family, key);
        }
        catch (EngineException)
        {
            return null;
        }
    }
}
