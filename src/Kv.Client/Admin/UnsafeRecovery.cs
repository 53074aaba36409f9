// Owns the way out when regions have lost the majority of their voters for good (Finding law): asks every store that is
// left, plans which peer of each region goes on, and has the stores do it, region 1 first. It needs no placement. A
// store that is declared lost ends, and its data with it: so none is that may still live.
using System.Net.Sockets;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Admin;

/// <summary>Plans and runs the recovery of regions that have permanently lost their quorum. It may lose data.</summary>
internal sealed class UnsafeRecovery
{
    private readonly Func<string, KvAdmin> _open;

    /// <summary>Creates a recovery, without connecting.</summary>
    /// <param name="timeout">The timeout of each call to a store.</param>
    public UnsafeRecovery(TimeSpan timeout)
        : this(address => new KvAdmin([address], timeout))
    {
    }

    /// <summary>Creates a recovery, without connecting.</summary>
    /// <param name="options">Supplies TLS, the clock and the timeout. The seeds are not used.</param>
    public UnsafeRecovery(KvClientOptions options)
        : this(address => new KvAdmin(options with { Seeds = [address], SitesHeld = null }))
    {
    }

    /// <summary>Asks each store through what <paramref name="open"/> gives for its client address.</summary>
    internal UnsafeRecovery(Func<string, KvAdmin> open) => _open = open;

    /// <summary>
    /// Surveys every remaining store, checks that the lost stores are not running, and plans the recovery.
    /// </summary>
    /// <param name="seeds">The client addresses of remaining stores, which name the others.</param>
    /// <param name="lost">The permanently lost stores.</param>
    /// <param name="surelyOff">
    /// Confirms that lost stores whose machines do not respond are off, and not behind a broken network.
    /// </param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The plan.</returns>
    /// <exception cref="KvException">
    /// A lost store is unknown or may be running, a remaining store is unreachable, or the seeds are of two clusters.
    /// </exception>
    public async Task<UnsafeRecoveryPlan> PlanAsync(
        IEnumerable<string> seeds,
        IReadOnlySet<ulong> lost,
        bool surelyOff = false,
        CancellationToken cancellationToken = default)
    {
        (UnsafeSurveyResponse[] surveys, string[] failures) =
            await AskAllAsync(seeds, lost, cancellationToken).ConfigureAwait(false);

        // Who left earlier is as lost as those that are named now, whatever a store says that has not heard of it yet.
        HashSet<ulong> gone = [.. surveys.SelectMany(static survey => survey.GoneStores)];
        surveys = [.. surveys.Where(survey => !gone.Contains(survey.Store.Id))];
        if (surveys.Length == 0)
        {
            throw new KvException($"no store is reachable: {string.Join("; ", failures)}");
        }

        string?[] refusals = await Task.WhenAll(lost.Where(id => !gone.Contains(id)).Order().Select(
            id => WhyNotLostAsync(id, surveys, surelyOff, cancellationToken))).ConfigureAwait(false);
        if (refusals.Any(static refusal => refusal is not null))
        {
            throw new KvException(string.Join("; ", refusals.Where(static refusal => refusal is not null)));
        }

        gone.UnionWith(lost);
        ulong[] silent =
        [
            .. surveys.SelectMany(static survey => survey.KnownStores).Select(static store => store.Id).Order()
                .Distinct().Where(id => !gone.Contains(id) && surveys.All(survey => survey.Store.Id != id)),
        ];
        if (silent.Length > 0)
        {
            IEnumerable<string> advice =
                silent.Select(static id => $"store {id} is unreachable: restart it, or name it as lost too");
            throw new KvException(string.Join("; ", advice.Concat(failures)));
        }

        Func<Peer, bool> isLost = UnsafeRecoveryPlan.FindLost(surveys, gone);
        UnsafePeer? leader = surveys.SelectMany(static survey => survey.Peers).FirstOrDefault(
            peer => peer.Led && !UnsafeRecoveryPlan.HasQuorum(peer.Region, isLost));
        return leader is null
            ? UnsafeRecoveryPlan.Make(surveys, gone)
            : throw new KvException(
                $"region {leader.Region.Id} still has a leader: try again in a few seconds; if the leader stays, some "
                    + "of the named stores are still running");
    }

    /// <summary>Runs one step of a plan.</summary>
    /// <param name="step">The step.</param>
    /// <param name="lost">The permanently lost stores.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="KvException">
    /// The region has a leader again, or its store hears a store that is named as lost.
    /// </exception>
    public async Task RunAsync(
        UnsafeRecoveryStep step, IReadOnlySet<ulong> lost, CancellationToken cancellationToken = default)
    {
        var request = new UnsafeRecoverRequest
        {
            RegionId = step.RegionId,
            StartKey = ByteString.CopyFrom(step.StartKey.Span),
            EndKey = ByteString.CopyFrom(step.EndKey.Span),
        };
        request.LostStores.AddRange(lost);
        await SendAsync(step.StoreAddress, request, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Has the store at this client address recover or re-create one region.</summary>
    public async Task SendAsync(string address, UnsafeRecoverRequest request, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = _open(address);
        await admin.UnsafeRecoverAsync(request, cancellationToken).ConfigureAwait(false);
    }

    private async Task<(UnsafeSurveyResponse[] Surveys, string[] Failures)> AskAllAsync(
        IEnumerable<string> seeds, IReadOnlySet<ulong> lost, CancellationToken cancellationToken)
    {
        var surveys = new SortedDictionary<ulong, UnsafeSurveyResponse>();
        var failures = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var asked = new HashSet<string>(StringComparer.Ordinal);
        string[] named = [.. seeds];
        string? twoClusters = null;
        KvAccessDeniedException? denial = null;
        var waiting = new Queue<string>(named);
        while (waiting.TryDequeue(out string? address))
        {
            if (!asked.Add(address))
            {
                continue;
            }

            try
            {
                UnsafeSurveyResponse survey = await AskAsync(address, cancellationToken).ConfigureAwait(false);
                if (surveys.Values.FirstOrDefault(known => !AreOfOneCluster(known, survey)) is { } first)
                {
                    // Store and region ids repeat in every cluster, so its replicas would pass for the missing ones.
                    failures[address] = $"{address} responds as a store of another cluster than store {first.Store.Id}";
                    twoClusters ??= named.Contains(address) ? failures[address] : null;
                    continue;
                }

                surveys[survey.Store.Id] = survey;
                foreach (StoreInfo other in survey.KnownStores.Where(other => !lost.Contains(other.Id)))
                {
                    waiting.Enqueue(other.ClientAddress);
                }
            }
            catch (KvException cause)
            {
                failures[address] = cause.Message;
                denial ??= cause as KvAccessDeniedException;
            }
        }

        if (surveys.Count == 0 && denial is not null)
        {
            throw denial;
        }

        return twoClusters is null
            ? ([.. surveys.Values], [.. failures.Values])
            : throw new KvException($"the seed {twoClusters}: name only stores of the cluster to recover");
    }

    /// <summary>A store of an early release does not name its cluster.</summary>
    private static bool AreOfOneCluster(UnsafeSurveyResponse one, UnsafeSurveyResponse other) =>
        one.ClusterId == other.ClusterId || one.ClusterId == 0 || other.ClusterId == 0;

    private async Task<UnsafeSurveyResponse> AskAsync(string address, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = _open(address);
        return await admin.UnsafeSurveyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Why a store must not be taken for lost; null = it does not run, or the caller vouches for it.</summary>
    private async Task<string?> WhyNotLostAsync(
        ulong id, UnsafeSurveyResponse[] surveys, bool surelyOff, CancellationToken cancellationToken)
    {
        string named = $"store {id} was named as lost, but";
        if (surveys.Any(survey => survey.Store.Id == id))
        {
            return $"{named} it responds, and its data would be lost";
        }

        string[] addresses =
        [
            .. surveys.SelectMany(static survey => survey.KnownStores).Where(store => store.Id == id)
                .Select(static store => store.ClientAddress).Distinct(StringComparer.Ordinal),
        ];
        if (addresses.Length == 0)
        {
            return $"{named} no store has ever heard of it";
        }

        if (surveys.FirstOrDefault(survey => !survey.SilentStores.Contains(id)) is { } hearing)
        {
            return $"{named} store {hearing.Store.Id} hears it, or did a moment ago";
        }

        foreach (string address in addresses)
        {
            try
            {
                UnsafeSurveyResponse there = await AskAsync(address, cancellationToken).ConfigureAwait(false);
                if (there.Store.Id == id && AreOfOneCluster(there, surveys[0]))
                {
                    return $"{named} it responds at {address}, and its data would be lost";
                }
            }
            catch (KvException cause) when (surelyOff || IsNobodyThere(cause))
            {
                // The machine itself says that no process with data listens, or somebody has looked.
            }
            catch (KvException cause)
            {
                return $"{named} it may still be running behind a broken network: make sure that it is permanently "
                    + $"off, then add --surely-off ({cause.Message})";
            }
        }

        return null;
    }

    private static bool IsNobodyThere(Exception cause)
    {
        for (Exception? inner = cause; inner is not null; inner = inner.InnerException)
        {
            if (inner is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                || Protocol.StoreSuccession.IsFromEmptyStore(inner.Message))
            {
                return true;
            }
        }

        return false;
    }
}
