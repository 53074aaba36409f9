namespace Kv.Recipes;

/// <summary>Products over HTTP.</summary>
public static class WebApi
{
    /// <summary>
    /// The whole program; <paramref name="configure"/> adds to the services, as tests do that bring a client of their
    /// own.
    /// </summary>
    public static WebApplication Build(string[] args, Action<WebApplicationBuilder>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        configure?.Invoke(builder);
        builder.Services.AddKvClient("Kv");
        builder.Services.AddSingleton<ProductRepository>();
        WebApplication app = builder.Build();

        // An aborted request cancels its operation, and logs no error.
        app.MapGet("/products/{id}", async (string id, ProductRepository products, CancellationToken ct) =>
            await products.FindAsync(id, ct) is { } found ? Results.Ok(found) : Results.NotFound());
        app.MapPost("/products", async (Product product, ProductRepository products, CancellationToken ct) =>
            await products.AddAsync(product, ct)
                ? Results.Created($"/products/{product.Id}", product)
                : Results.Conflict());
        app.MapHealthChecks("/healthz");
        return app;
    }
}
