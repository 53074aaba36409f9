using System.Collections.Concurrent;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>What the stores say about themselves and each other, asked one by one. Needs no placement.</summary>
internal sealed class ClusterSurvey
{
    private readonly Dictionary<ulong, UnsafeSurveyResponse> _answers;
    private readonly ConcurrentDictionary<ulong, StoreHealth> _health = [];

    /// <param name="answers">Those of removed stores and of other clusters are ignored.</param>
    /// <param name="failures">Why a store did not answer, by its client address.</param>
    public ClusterSurvey(IReadOnlyList<UnsafeSurveyResponse> answers, IReadOnlyDictionary<string, string> failures)
    {
        ClusterId = answers.FirstOrDefault(static answer => answer.ClusterId != 0)?.ClusterId ?? 0;
        answers = [.. answers.Where(answer => answer.ClusterId == 0 || answer.ClusterId == ClusterId)];
        HashSet<ulong> gone = [.. answers.SelectMany(static answer => answer.GoneStores)];
        _answers = answers.Where(answer => !gone.Contains(answer.Store.Id))
            .DistinctBy(static answer => answer.Store.Id).ToDictionary(static answer => answer.Store.Id);
        Failures = failures;
        Stores =
        [
            .. Answers.Select(static answer => answer.Store)
                .Concat(Answers.SelectMany(static answer => answer.KnownStores))
                .Where(store => !gone.Contains(store.Id)).DistinctBy(static store => store.Id)
                .OrderBy(static store => store.Id),
        ];
    }

    /// <summary>Who has asked the stores, for texts.</summary>
    public required string Observer { get; init; }

    /// <summary>0 = no store has said.</summary>
    public ulong ClusterId { get; }

    public IReadOnlyCollection<UnsafeSurveyResponse> Answers => _answers.Values;

    public IReadOnlyDictionary<string, string> Failures { get; }

    /// <summary>The members of the cluster, by id.</summary>
    public IReadOnlyList<StoreInfo> Stores { get; }

    /// <summary>By key.</summary>
    public IReadOnlyList<SurveyedRegion> Regions => field ??= SurveyedRegion.Merge(Answers);

    /// <summary>Asks the seeds, then the stores that they name.</summary>
    public static async Task<ClusterSurvey> TakeAsync(
        string observer, IEnumerable<string> seeds, Func<string, ValueTask<UnsafeSurveyResponse>> ask)
    {
        var answers = new List<UnsafeSurveyResponse>();
        var failures = new Dictionary<string, string>(StringComparer.Ordinal);
        var asked = new HashSet<string>(StringComparer.Ordinal);
        IEnumerable<string> next = seeds;
        while (next.Where(asked.Add).ToArray() is { Length: > 0 } addresses)
        {
            (UnsafeSurveyResponse? Answer, string Failure)[] results = await Task.WhenAll(
                addresses.Select(address => AskAsync(ask, address))).ConfigureAwait(false);
            answers.AddRange(results.Select(static result => result.Answer).OfType<UnsafeSurveyResponse>());
            foreach ((string address, (_, string failure)) in addresses.Zip(results))
            {
                failures[address] = failure;
            }

            next = answers.SelectMany(static answer => answer.KnownStores)
                .Where(store => !answers.Exists(answer => answer.Store.Id == store.Id))
                .Select(static store => store.ClientAddress);
        }

        return new ClusterSurvey(answers, failures) { Observer = observer };
    }

    /// <summary>Null = the store did not answer.</summary>
    public UnsafeSurveyResponse? AnswerOf(ulong store) => _answers.GetValueOrDefault(store);

    /// <summary>Whether the store answered, or another one hears it.</summary>
    public bool Runs(ulong store) => _answers.ContainsKey(store) || Answers.Any(
        answer => !answer.SilentStores.Contains(store) && answer.KnownStores.Any(known => known.Id == store));

    /// <summary>Whether <paramref name="store"/> says that it does not hear <paramref name="other"/>.</summary>
    public bool Misses(ulong store, ulong other) => AnswerOf(store)?.SilentStores.Contains(other) == true;

    public bool AreLinked(ulong store, ulong other) => !Misses(store, other) && !Misses(other, store);

    /// <summary>Whether either end says that the link loses packets, flaps, or carries no appends.</summary>
    public bool IsUnstable(ulong a, ulong b) =>
        AnswerOf(a)?.UnstableStores.Contains(b) == true || AnswerOf(b)?.UnstableStores.Contains(a) == true;

    public StoreHealth HealthOf(ulong store)
    {
        if (!_health.TryGetValue(store, out StoreHealth health))
        {
            UnsafeSurveyResponse answer = AnswerOf(store) ?? new UnsafeSurveyResponse();
            IEnumerable<ulong> others = Stores.Select(static other => other.Id).Where(other => other != store);
            var links = LinkCounts.Of(others, Runs, other => IsUnstable(store, other));
            _health[store] = health = StoreHealth.Judge(answer.DiskCrowded, answer.DiskFull, answer.Slowness, links);
        }

        return health;
    }

    /// <summary>Whether a voter among those that count is linked to a quorum of them.</summary>
    public bool HasQuorum(SurveyedRegion region, Func<PeerDescriptor, bool> counts) => region.Voters.Any(
        leader => counts(leader)
            && region.Descriptor.HasQuorum(peer => counts(peer) && AreLinked(leader.Store.Value, peer.Store.Value)));

    private static async Task<(UnsafeSurveyResponse? Answer, string Failure)> AskAsync(
        Func<string, ValueTask<UnsafeSurveyResponse>> ask, string address)
    {
        try
        {
            return (await ask(address).ConfigureAwait(false), "another store responds at its address");
        }
        catch (KvException e) when (e is not KvAccessDeniedException)
        {
            return (null, e.InnerException is Grpc.Core.RpcException cause ? cause.Status.Detail : e.Message);
        }
    }
}
