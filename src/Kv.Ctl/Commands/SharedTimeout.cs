using System.Diagnostics;
using Kv.Client.Admin;
using Kv.Ctl.Data;

namespace Kv.Ctl.Commands;

/// <summary>Lets the calls that make one change share its timeout, from the first call on.</summary>
internal sealed class SharedTimeout(Func<ConnectionSettings, KvAdmin> open, ConnectionSettings connection)
{
    /// <summary>With less time, a change would only end in doubt.</summary>
    private static readonly TimeSpan CallTimeMin = TimeSpan.FromSeconds(2);

    private readonly Stopwatch _spent = new();

    public async Task<T> CallAsync<T>(Func<KvAdmin, ValueTask<T>> call)
    {
        TimeSpan least = connection.Timeout < CallTimeMin ? connection.Timeout : CallTimeMin;
        TimeSpan left = connection.Timeout - _spent.Elapsed;
        _spent.Start();
        await using KvAdmin admin = open(connection with { Timeout = left > least ? left : least });
        return await call(admin);
    }
}
