using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Asks single seeds of one site who they are. The simulator has its own implementation.</summary>
internal interface ISeedProbe : IDisposable
{
    /// <summary>The site's seeds and credentials.</summary>
    KvClientOptions Site { get; }

    /// <summary>The machines that the seeds stand for, as <see cref="SeedMachine"/> writes them.</summary>
    ValueTask<IReadOnlyList<string>> ListMachinesAsync();

    /// <summary>
    /// Returns the cluster's id, stores and site; null = the machine did not tell them in time.
    /// </summary>
    Task<RoutesResponse?> AskAsync(string machine);
}
