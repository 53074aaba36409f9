using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Recipes.Orders;

internal enum OrderStatus
{
    Placed = 0,
    Shipped = 1,
}

internal sealed record Order(Guid Id, string Customer, string Item, DateTimeOffset PlacedAt, OrderStatus Status);

/// <summary>Orders with two indexes, and the job that ships each.</summary>
internal sealed class OrderBook(IKvClient kv) : IKvJobHandler
{
    public const string ShippingQueue = "shipping";

    private readonly KvQueue _shipping = new(kv, ShippingQueue);

    /// <summary>The order, its index entries and its job commit together.</summary>
    public Task PlaceAsync(Order order, CancellationToken ct) => kv.TransactAsync(
        tx =>
        {
            tx.PutJson(KeyOf(order.Id), order);
            tx.Put(KvTuple.Pack("by customer", order.Customer, order.PlacedAt, order.Id), KeyOf(order.Id));
            tx.Put(StatusKeyOf(order), KeyOf(order.Id));
            _shipping.EnqueueJson(tx, order.Id);
        },
        ct);

    public ValueTask<Order?> FindAsync(Guid id, CancellationToken ct) => kv.GetJsonAsync<Order>(KeyOf(id), ct);

    public Task<KvPage<Order?>> ListAsync(string customer, string? token, CancellationToken ct) =>
        NewestAsync(KvTuple.Range("by customer", customer), token, ct);

    public Task<KvPage<Order?>> ListAsync(OrderStatus status, string? token, CancellationToken ct) =>
        NewestAsync(KvTuple.Range("by status", status), token, ct);

    public async Task HandleAsync(KvJob job, CancellationToken cancellationToken)
    {
        Guid id = job.ReadJson<Guid>();

        // A call to the carrier belongs here, with job.Id as its idempotency key.
        await job.CompleteAsync(
            async tx =>
            {
                Order order = await tx.UpdateJsonAsync<Order>(KeyOf(id), o => o! with { Status = OrderStatus.Shipped });
                tx.Delete(StatusKeyOf(order with { Status = OrderStatus.Placed }));
                tx.Put(StatusKeyOf(order), KeyOf(id));
            },
            cancellationToken);
    }

    private static byte[] KeyOf(Guid id) => KvTuple.Pack("order", id);

    private static byte[] StatusKeyOf(Order order) => KvTuple.Pack("by status", order.Status, order.PlacedAt, order.Id);

    private async Task<KvPage<Order?>> NewestAsync(KvRange index, string? token, CancellationToken ct)
    {
        KvPage page = await kv.ScanPageAsync(index, token, limit: 20, reverse: true, cancellationToken: ct);
        var orders = await kv.MultiGetAsync([.. page.Rows.Select(row => row.Value)], ct);
        return new KvPage<Order?>(orders.ReadJson<Order>(), page.ContinuationToken);
    }
}
