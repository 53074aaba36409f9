using Kv.Client;
using Kv.MultiRaft;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder.AddKvStore();
builder.Services.AddSingleton<Ledger>();
builder.Services.AddHostedService(static services => services.GetRequiredService<Ledger>());
builder.Services.AddHostedService<SnapshotWorker>();
builder.Services.ConfigureHttpJsonOptions(static json => json.SerializerOptions.TypeInfoResolver = LedgerJson.Default);
WebApplication app = builder.Build();

// A replicated counter.
app.MapPost("/counter", static async (IKvClient kv) => await kv.AddAsync("counter"));

// The instance that is the elected worker.
app.MapGet("/worker", static async (IKvClient kv) => await kv.LockOwnerAsync(SnapshotWorker.Election));

// A partitioned state machine.
app.MapPost("/accounts/{account}/{amount}", static (Ledger ledger, string account, long amount) =>
    ledger.PartitionOf(account).AppendAsync(new Deposit(account, amount)));
app.MapGet("/accounts/{account}", static async (Ledger ledger, string account, CancellationToken aborted) =>
    (await ledger.PartitionOf(account).ReadAsync(aborted)).Balances.GetValueOrDefault(account));
app.MapGet("/state", static (Ledger ledger) => ledger.Partitions.Select(static one => one.State).ToArray());

// Readiness includes the store's. Liveness must not, or a lost quorum would restart every instance.
app.MapHealthChecks("/ready");
app.MapHealthChecks("/live", new() { Predicate = static check => !check.Tags.Contains("ready") });
await app.RunAsync();
