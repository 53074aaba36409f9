using Kv.Client;

namespace Kv.Recipes.Orders;

/// <summary>An order service: documents, indexes, paging, a background job and large attachments.</summary>
public static class OrderService
{
    /// <summary>The whole program; <paramref name="configure"/> may add a client of its own.</summary>
    public static WebApplication Build(string[] args, Action<WebApplicationBuilder>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        configure?.Invoke(builder);
        builder.Services.AddKvClient("Kv");
        builder.Services.AddKvWorker<OrderBook>(OrderBook.ShippingQueue);
        builder.Services.AddKvWorker<LargeValues>(LargeValues.CleanupQueue);
        builder.Services.AddProblemDetails();
        WebApplication app = builder.Build();
        app.UseExceptionHandler(new ExceptionHandlerOptions
        {
            StatusCodeSelector = error => error is KvInvalidRequestException or BadHttpRequestException ? 400 : 500,
        });

        app.MapPost("/orders", async (string customer, string item, OrderBook book, CancellationToken ct) =>
        {
            var order = new Order(Guid.NewGuid(), customer, item, DateTimeOffset.UtcNow, OrderStatus.Placed);
            await book.PlaceAsync(order, ct);
            return Results.Created($"/orders/{order.Id}", order);
        });
        app.MapGet("/orders/{id}", async (Guid id, OrderBook book, CancellationToken ct) =>
            await book.FindAsync(id, ct) is { } order ? Results.Ok(order) : Results.NotFound());
        app.MapGet("/orders", (OrderStatus status, string? token, OrderBook book, CancellationToken ct) =>
            book.ListAsync(status, token, ct));
        app.MapGet("/customers/{name}/orders", (string name, string? token, OrderBook book, CancellationToken ct) =>
            book.ListAsync(name, token, ct));
        app.MapPut("/orders/{id}/attachment", (Guid id, Stream body, LargeValues files, CancellationToken ct) =>
            files.WriteAsync($"{id}", body, ct));
        app.MapGet("/orders/{id}/attachment", async (Guid id, HttpContext http, LargeValues files) =>
        {
            http.Response.ContentType = "application/octet-stream";
            bool exists = await files.ReadAsync($"{id}", http.Response.Body, http.RequestAborted);
            return exists ? Results.Empty : Results.NotFound();
        });
        return app;
    }
}
