using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Kv.Client.Admin;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests.EveryCall;

/// <summary>
/// Calls every public method with null and default in each argument, after disposal, and in an outage.
/// </summary>
public sealed class EveryCallTests
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    private static IEnumerable<MethodInfo> DataMethods => CallRows.Methods.Where(method =>
        CallRows.ReceiverOf(method) != typeof(KvAdmin) && method.Name != nameof(KvClient.ConnectAsync));

    private static IEnumerable<MethodInfo> AdminMethods => CallRows.Methods.Where(method =>
        CallRows.ReceiverOf(method) == typeof(KvAdmin) && method.Name != nameof(KvAdmin.DisposeAsync));

    [Fact]
    public void EveryMethod_HasARow_AndEveryRowAMethod() => Assert.Equal(
        CallRows.Values.Keys.Order(), CallRows.Methods.Select(CallRows.NameOf).Distinct().Order());

    [Fact]
    public Task ValidArguments_HaveTheEffectOfTheRow() => ForEachAsync(DataMethods, async method =>
    {
        await using CallWorld world = await CallWorld.CreateAsync(method);
        await world.CallAsync();
        await AssertLeavesAsync(world, method, ["1", CallRows.Values[CallRows.NameOf(method)], "1"]);
    });

    [Fact]
    public Task NullOrDefault_InEachArgument_IsRejectedOrHasItsDocumentedMeaning() => ForEachAsync(
        DataMethods,
        async method =>
        {
            int count = method.GetParameters().Length - (CallRows.IsExtension(method) ? 1 : 0);
            for (int i = 0; i < count; i++)
            {
                await CallWithoutAsync(method, i);
            }
        });

    [Fact]
    public Task AfterDisposal_ACallSaysSo() => ForEachAsync(DataMethods, async method =>
    {
        await using CallWorld world = await CallWorld.CreateAsync(method);
        if (await world.DisposeReceiverAsync())
        {
            Exception? error = await Record.ExceptionAsync(() => world.CallAsync());
            Assert.True(
                IsLocal(method) || method.Name is "Dispose" or "DisposeAsync"
                    ? error is null
                    : error is ObjectDisposedException or KvUnavailableException { IsClosed: true },
                error?.ToString() ?? "it did not fail");
        }
    });

    [Fact]
    public Task InAnOutage_ACallFailsOrWaitsUntilItIsCancelled() => ForEachAsync(
        DataMethods.Where(method => !IsLocal(method) && !IsDisposal(method)),
        async method =>
        {
            // The clock stands still while the world is prepared, so that no timeout can end that.
            var clock = new Microsoft.Extensions.Time.Testing.FakeTimeProvider(DateTimeOffset.UtcNow);
            await using CallWorld world = await CallWorld.CreateAsync(method, options => options.Clock = clock);
            world.Fake.IsUnreachable = true;
            bool waits = method.Name is "WatchAsync" or "ObserveLeaderAsync" or "LeadAsync" or "SyncAsync";

            Task call = world.CallAsync();
            for (int second = 0; waits ? second < 30 : !call.IsCompleted; second++)
            {
                clock.Advance(TimeSpan.FromSeconds(1));
                await Task.Delay(1);
            }

            await world.CancelAsync();
            Exception? error = await Record.ExceptionAsync(() => call);
            Assert.True(
                waits ? error is OperationCanceledException : error is KvException { MaybeApplied: false },
                error?.ToString() ?? "it did not fail");
        });

    [Fact]
    [Sweep]
    public async Task Admin_WithNullOrDefaults_FailsWithADocumentedError_AndChangesNoKey()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1);
        await cluster.Client.PutAsync("m", "1");
        await using var admin = new KvAdmin(cluster.Addresses, TimeSpan.FromSeconds(5));

        await ForEachAsync(AdminMethods, async method =>
        {
            Exception? error = await CallAdminAsync(admin, method, emptyRequests: true);
            Assert.True(error is null or KvException, error?.ToString());
            if (method.GetParameters().Any(one => one.Name == "request"))
            {
                Assert.IsType<ArgumentNullException>(await CallAdminAsync(admin, method, emptyRequests: false));
            }
        });

        Assert.Equal("1", await cluster.Client.GetTextAsync("m"));
    }

    [Fact]
    public async Task AdminAndConnect_InAnOutageAndAfterDisposal_Fail()
    {
        using var unused = new Socket(SocketType.Stream, ProtocolType.Tcp);
        unused.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string seed = $"127.0.0.1:{((IPEndPoint)unused.LocalEndPoint!).Port}";
        var admin = new KvAdmin([seed], Short);
        Task waiting = admin.WaitUntilHealthyAsync();

        await ForEachAsync(AdminMethods.Where(method => method.Name != "WaitUntilHealthyAsync"), async method =>
            Assert.IsType<KvException>(await CallAdminAsync(admin, method, emptyRequests: true), exactMatch: false));
        await admin.DisposeAsync();

        await Assert.ThrowsAsync<KvUnavailableException>(() => waiting);
        await ForEachAsync(AdminMethods, async method => Assert.Equal(
            "the client was closed", (await CallAdminAsync(admin, method, emptyRequests: true))?.Message));
        await Assert.ThrowsAsync<KvUnavailableException>(
            () => KvClient.ConnectAsync(new KvClientOptions { Seeds = [seed], OperationTimeout = Short }));
        await ForEachAsync(CallRows.Methods.Where(method => method.Name == "ConnectAsync"), async method =>
        {
            object?[] nulls = new object?[method.GetParameters().Length];
            Exception? error = await Record.ExceptionAsync(() => Results.FinishAsync(method.Invoke(null, nulls)));
            Assert.True(error is ArgumentNullException or KvInvalidRequestException, error?.ToString());
        });
    }

    private static bool IsLocal(MethodInfo method) => method.Name is "WithPrefix" or "ReadJson"
        || CallRows.ReceiverOf(method).Name is "KvRange" or "KvTuple" or "KvBytes" or "KvExpectation" or "KvCursor"
            or "ScanOptions";

    private static bool IsDisposal(MethodInfo method) => method.Name is "Dispose" or "DisposeAsync" or "Clear";

    private static async Task CallWithoutAsync(MethodInfo method, int index)
    {
        await using CallWorld world = await CallWorld.CreateAsync(method);
        ParameterInfo parameter = world.Parameters[index];
        Exception? error = await Record.ExceptionAsync(() => world.CallAsync(parameter));
        string what = $"{parameter.Name}: {error?.ToString() ?? "no error"}";
        string?[]? expected = Meaning(method, parameter);
        bool isDocumented = error is ArgumentException or KvInvalidRequestException
            || (error is KvException && parameter.Name == "bytesMax");
        Assert.True(expected is null ? isDocumented : error is null, what);
        await AssertLeavesAsync(world, method, expected ?? ["1", "1", "1"], what);
    }

    /// <summary>The values of a, m and z after a call whose argument is missing; null = the call is rejected.</summary>
    private static string?[]? Meaning(MethodInfo method, ParameterInfo parameter)
    {
        string? row = CallRows.Values[CallRows.NameOf(method)];
        Type type = parameter.ParameterType;
        bool mayBeNull = new NullabilityInfoContext().Create(parameter).WriteState == NullabilityState.Nullable
            && !type.IsAssignableTo(typeof(Delegate));
        bool isPrefixOfARead = method.Name is "ScanPrefixAsync" or "MirrorAsync" or "Prefix"
            && parameter.Name == "prefix";
        if (method.Name is "Contains" or "From" or "Before")
        {
            return ["1", row, "1"];
        }

        if (!isPrefixOfARead && (type == typeof(KvBytes) || (!type.IsValueType && !mayBeNull)))
        {
            return null;
        }

        return (parameter.Name, method.Name) switch
        {
            ("range", "DeleteRangeAsync") or ("expected" or "timeToLive" or "count" or "bytesMax", _) => null,
            ("value", "PutJson" or "PutJsonAsync") => ["1", "0", "1"],
            ("by", _) => ["1", "1", "1"],
            _ => ["1", row, "1"],
        };
    }

    private static async Task AssertLeavesAsync(CallWorld world, MethodInfo method, string?[] values, string what = "")
    {
        if (CallRows.NameOf(method) is not ("IKvClient.Dispose" or "IKvClient.DisposeAsync"))
        {
            string?[] found = await world.ReadAsync();
            Assert.True(values.SequenceEqual(found), $"it left [{string.Join(", ", found)}]; {what}");
            Assert.Empty(await world.OtherKeysAsync());
        }
    }

    private static Task<Exception?> CallAdminAsync(KvAdmin admin, MethodInfo method, bool emptyRequests) =>
        Record.ExceptionAsync(() => Results.FinishAsync(method.Invoke(
            method.IsStatic ? null : admin, BindingFlags.DoNotWrapExceptions, binder: null,
            [
                .. method.GetParameters().Select(one => one.ParameterType == typeof(KvAdmin) ? admin
                    : one.Name == "request" && emptyRequests ? Activator.CreateInstance(one.ParameterType)
                    : one.ParameterType == typeof(KvBytes) ? (object)(KvBytes)""
                    : null),
            ],
            culture: null))).AsTask();

    /// <summary>Reports all methods that fail, with their signatures.</summary>
    private static async Task ForEachAsync(IEnumerable<MethodInfo> methods, Func<MethodInfo, Task> check)
    {
        string?[] failures = await Task.WhenAll(methods.Select(async method =>
            await Record.ExceptionAsync(() => check(method)) is { } failure
                ? $"{method.DeclaringType!.Name}: {method}: {failure.Message}"
                : null));

        Assert.NotEmpty(failures);
        Assert.True(failures.All(failure => failure is null), string.Join('\n', failures.OfType<string>()));
    }
}
