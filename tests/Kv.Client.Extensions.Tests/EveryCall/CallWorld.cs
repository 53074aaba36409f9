using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests.EveryCall;

/// <summary>A cluster with the keys a, m and z, and one call of a method on the key m.</summary>
internal sealed class CallWorld : IAsyncDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly MethodInfo _method;
    private readonly List<IAsyncDisposable> _owned = [];
    private readonly CancellationTokenSource _stop = new();
    private KvLock _held = null!;
    private string _cursor = null!;
    private object? _receiver;

    private CallWorld(MethodInfo method, Action<KvClientOptions>? configure)
    {
        Fake = new KvFake(configure);
        _method = !method.IsGenericMethodDefinition ? method : method.MakeGenericMethod(
            method.GetGenericArguments()[0].Name == "T" ? typeof(int) : typeof(ReadOnlyMemory<byte>[]));
    }

    public KvFake Fake { get; }

    public ParameterInfo[] Parameters => _method.GetParameters()[(CallRows.IsExtension(_method) ? 1 : 0)..];

    private Type Receiver => CallRows.ReceiverOf(_method);

    public static async Task<CallWorld> CreateAsync(MethodInfo method, Action<KvClientOptions>? configure = null)
    {
        var world = new CallWorld(method, configure);
        await world.PrepareAsync();
        return world;
    }

    /// <summary>Ends what waits permanently, such as a watch in an outage.</summary>
    public Task CancelAsync() => _stop.CancelAsync();

    /// <summary>Calls the method, and uses its result as a caller would.</summary>
    /// <param name="missing">The parameter that gets null or its default; null = all are valid.</param>
    public async Task CallAsync(ParameterInfo? missing = null)
    {
        object?[] arguments = [.. Parameters.Select(one => one != missing ? Valid(one) : Missing(one))];
        if (Receiver == typeof(KvTransaction) && _receiver is null)
        {
            await Fake.Client.TransactAsync(async tx => await InvokeAsync(tx, arguments), _stop.Token);
        }
        else if (Receiver == typeof(WriteBatch))
        {
            var batch = new WriteBatch();
            await InvokeAsync(batch, arguments);
            await Fake.Client.BatchAsync(batch, _stop.Token);
        }
        else
        {
            await InvokeAsync(_receiver, arguments);
        }
    }

    /// <summary>Disposes the object that the method is called on. False = it has nothing to dispose.</summary>
    public async Task<bool> DisposeReceiverAsync()
    {
        if (Receiver == typeof(KvTransaction))
        {
            _receiver = await Fake.Client.TransactAsync(tx => Task.FromResult(tx));
            return true;
        }

        object? owner = _receiver is IKvClient || Receiver == typeof(WriteBatch) ? Fake : _receiver;
        await ((owner as IAsyncDisposable)?.DisposeAsync() ?? default);
        return owner is IAsyncDisposable;
    }

    /// <summary>The values of a, m and z.</summary>
    public async Task<string?[]> ReadAsync() =>
        [await Fake.Client.GetTextAsync("a"), await Fake.Client.GetTextAsync("m"), await Fake.Client.GetTextAsync("z")];

    /// <summary>The keys that exist besides a, m, z and the lock that the world holds.</summary>
    public async Task<string[]> OtherKeysAsync()
    {
        await ReleaseResultsAsync();
        string[] keys = await Fake.Client.ScanAsync().Select(row => row.KeyText).ToArrayAsync();
        return [.. keys.Except(["a", "m", "z", "held"])];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Fake.DisposeAsync();
        await ReleaseResultsAsync();
        await _held.DisposeAsync();
    }

    private static object? Missing(ParameterInfo parameter) =>
        parameter.ParameterType.IsValueType ? Activator.CreateInstance(parameter.ParameterType) : null;

    private static object? TextAs(Type type, string text) =>
        type == typeof(string) ? text
        : type == typeof(KvBytes) ? (object)(KvBytes)text
        : null;

    private async Task ReleaseResultsAsync()
    {
        foreach (IAsyncDisposable one in _owned)
        {
            await one.DisposeAsync();
        }
    }

    private async Task PrepareAsync()
    {
        IKvClient client = Fake.Client;
        await client.BatchAsync(new WriteBatch().Put("a", "1").Put("m", "1").Put("z", "1"));
        _held = await client.LockAsync("held", Hour);
        _cursor = (await client.WatchAsync(KvRange.All).FirstAsync()).Cursor.ToString();
        _receiver = Receiver.Name switch
        {
            nameof(IKvClient) or nameof(KvClient) => client,
            nameof(DelegatingKvClient) => new Decorator(client),
            nameof(KvView) => await client.OpenViewAsync(KvRange.All),
            nameof(KvMirror) => await client.MirrorAsync("m"),
            nameof(KvLock) => await client.LockAsync("other", Hour),
            nameof(KvRegistration) => await client.RegisterAsync("svc/cart", "cart:80", Hour),
            nameof(KvRange) => KvRange.Prefix("m"),
            nameof(KvBytes) => (object)(KvBytes)"12345",
            nameof(KeyValueEntry) => await client.ScanAsync().FirstAsync(),
            nameof(KvPage) => await client.ScanPageAsync(KvRange.Prefix("m")),
            nameof(KvChange) => new KvChange { Value = (KvBytes)"1" },
            _ when Receiver == typeof(IReadOnlyList<byte[]>) => new[] { await client.GetAsync("m") },
            _ when Receiver == typeof(IReadOnlyList<ValueWithRevision?>) => await client.MultiGetAsync(["m"]),
            _ => null,
        };
        if (_receiver is IAsyncDisposable and not IKvClient)
        {
            _owned.Add((IAsyncDisposable)_receiver);
        }
    }

    private async Task InvokeAsync(object? receiver, object?[] arguments)
    {
        bool isExtension = CallRows.IsExtension(_method);
        object? result = _method.Invoke(
            _method.IsStatic ? null : receiver, BindingFlags.DoNotWrapExceptions, binder: null,
            isExtension ? [receiver, .. arguments] : arguments, culture: null);
        if (await Results.FinishAsync(result) is IAsyncDisposable owned)
        {
            _owned.Add(owned);
        }
    }

    private object? Valid(ParameterInfo parameter)
    {
        Type type = parameter.ParameterType;
        string text = parameter.Name switch
        {
            "key" when Receiver == typeof(KvTuple) => "\u0014",
            "key" or "prefix" or "start" => "m",
            "end" => "n",
            "name" => "lock",
            "service" => "svc/cart",
            "address" => "cart:80",
            "text" => _cursor,
            _ => "2",
        };
        return parameter.Name switch
        {
            "continuationToken" => null,
            "values" => new object[] { "m" },
            _ => TextAs(type, text) ?? Function(type) ?? Other(type),
        };
    }

    private object Other(Type type) => new object[]
    {
        1, 1L, 1UL, true, Hour, _stop.Token, _held, KvRange.Prefix("m"), KvExpectation.Value("1"),
        new[] { "m" }, new ReadOnlyMemory<byte>[] { "m"u8.ToArray() }, new WriteBatch().Put("m", "2"),
        new GetOptions(), new PutOptions { TimeToLive = Hour }, new ScanOptions { Prefix = "m" }, new KvViewOptions(),
        new KvWatchOptions(), new KvLockOptions(), new KvBytes[] { "m" }, JsonSerializerOptions.Web,
        (JsonTypeInfo<int>)JsonSerializerOptions.Web.GetTypeInfo(typeof(int)), new[] { "m"u8.ToArray() },
    }.Select(WithItsMeaning).FirstOrDefault((Nullable.GetUnderlyingType(type) ?? type).IsInstanceOfType)
        ?? throw new NotSupportedException($"no argument of type {type} is known");

    /// <summary>A JSON value is 2, and a mirror needs more than a byte.</summary>
    private object WithItsMeaning(object argument) => (argument, _method.Name) switch
    {
        (int, "PutJson" or "PutJsonAsync") => 2,
        (long, "MirrorAsync") => 1L << 20,
        _ => argument,
    };

    private static object? Function(Type type)
    {
        static int Put(KvTransaction tx)
        {
            tx.Put("m", "2");
            return 0;
        }

        return new Delegate[]
        {
            new Action<KvTransaction>(tx => Put(tx)),
            new Func<KvTransaction, int>(Put),
            new Func<KvTransaction, Task>(tx => Task.FromResult(Put(tx))),
            new Func<KvTransaction, Task<int>>(tx => Task.FromResult(Put(tx))),
            new Func<KvTransaction, ValueTask<int>>(tx => ValueTask.FromResult(Put(tx))),
            new Func<byte[]?, byte[]?>(_ => "2"u8.ToArray()),
            new Func<int, int>(held => held + 1),
            new Func<KvLock, CancellationToken, Task>((_, _) => Task.CompletedTask),
        }.FirstOrDefault(one => one.GetType() == type);
    }

    private sealed class Decorator(IKvClient inner) : DelegatingKvClient(inner);
}

internal static class Results
{
    /// <summary>Awaits a task, or reads the first element of a sequence.</summary>
    public static async Task<object?> FinishAsync(object? result)
    {
        if (result?.GetType().GetMethod("AsTask") is { } asTask)
        {
            result = asTask.Invoke(result, null);
        }

        if (result is Task task)
        {
            await task;
            return task.GetType().GetProperty("Result")?.GetValue(task);
        }

        Type? sequence = result?.GetType().GetInterface("IAsyncEnumerable`1");
        if (sequence is null)
        {
            return result;
        }

        await (Task)typeof(Results).GetMethod(nameof(ReadFirstAsync))!
            .MakeGenericMethod(sequence.GenericTypeArguments).Invoke(null, [result])!;
        return null;
    }

    public static async Task ReadFirstAsync<T>(IAsyncEnumerable<T> rows) => await rows.FirstOrDefaultAsync();
}
