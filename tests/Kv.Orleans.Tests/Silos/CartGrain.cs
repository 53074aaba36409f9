namespace Kv.Orleans.Tests.Silos;

public sealed class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, ICartGrain, IRemindable
{
    public Task SetAsync(string items)
    {
        cart.State.Items = items;
        return cart.WriteStateAsync();
    }

    public Task<string> GetAsync() => Task.FromResult(cart.State.Items);

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", TimeSpan.Zero, TimeSpan.FromSeconds(1));

    public Task ReceiveReminder(string reminderName, TickStatus status) => SetAsync(cart.State.Items + "+");
}
