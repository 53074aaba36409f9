// Owns which pump a client uses: one for each cluster, replaced when another site becomes the primary (Site law).
// The seeds are asked only when there is a reason, so a client of a single cluster sends nothing more. Thread-safe.
using Kv.Base;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

internal sealed class SiteFollower : IDisposable
{
    /// <summary>Between two surveys while calls wait for a primary.</summary>
    private static readonly TimeSpan WaitingPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The same while stores do not respond, or no site is chosen.</summary>
    private static readonly TimeSpan OutagePause = TimeSpan.FromMilliseconds(500);

    /// <summary>The same while all is well: after an emergency promotion, the old primary may work on.</summary>
    private static readonly TimeSpan CalmPause = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly SiteSurvey _survey;
    private readonly SiteMap _map;
    private readonly Func<KvClientOptions, ClientPump> _open;
    private readonly List<ClientPump> _pumps = [];
    private readonly TimeProvider _clock;
    private readonly ITimer _timer;
    private readonly ILogger? _log;
    private volatile ClientPump _current;

#pragma warning disable CA2213 // It has no timer, and locks may ask for its token at any time.
    private volatile CancellationTokenSource _left = new();
#pragma warning restore CA2213

    /// <summary>The next survey begins so long after the last has ended; null = none is wanted.</summary>
    private TimeSpan? _pause;
    private long? _surveyedAt;
    private bool _isSurveying;
    private bool _isClosed;
    private bool _hasMoved;

    /// <param name="survey">Is disposed with this.</param>
    /// <param name="open">Makes a running pump.</param>
    public SiteFollower(SiteSurvey survey, Func<KvClientOptions, ClientPump> open)
    {
        KvClientOptions first = survey.Sites.First();
        _survey = survey;
        _map = survey.NewMap();
        _open = open;
        _clock = first.Clock;
        _log = first.LoggerFactory?.CreateLogger("Kv.Client");
        _current = Open(first);
        _timer = _clock.CreateTimer(
            state => _ = SurveyAsync(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Where new operations go.</summary>
    public ClientPump Current => _current;

    /// <summary>Is canceled when the client leaves its present site. Its callbacks run under a lock.</summary>
    public CancellationToken Left => _left.Token;

    /// <summary>Why calls wait for a primary; null = they do not, or no site has responded.</summary>
    public string? WhyWaiting()
    {
        lock (_lock)
        {
            bool waits = _current.Site.IsUndecided || (_map.HasLostPrimary && _map.MayMove);
            return waits && !_map.IsEmpty ? _map.Describe() : null;
        }
    }

    /// <summary>Whether a seed leads to another site of the pair, which has then not replaced the client's cluster.
    /// </summary>
    public bool KnowsPartner()
    {
        lock (_lock)
        {
            return _map.KnowsPartner;
        }
    }

    public void OnResponse(string address, ulong clusterId, RoutesResponse routes)
    {
        lock (_lock)
        {
            _map.Add(address, clusterId, routes);
            Decide();
        }
    }

    /// <inheritdoc cref="SiteMap.FindConflict"/>
    public string? FindConflict()
    {
        lock (_lock)
        {
            return _map.FindConflict();
        }
    }

    /// <summary>A store says that its cluster is no primary. Returns whether a seed may lead to one.</summary>
    public bool OnRejected()
    {
        lock (_lock)
        {
            if (_map.MayMove)
            {
                Want(WaitingPause);
            }

            return _map.MayMove;
        }
    }

    /// <summary>A store does not respond, or belongs to another cluster.</summary>
    public void OnSilence()
    {
        lock (_lock)
        {
            // Before any response, the first pump tries the seeds of its site by itself.
            if (_survey.HasSeveralSites || (!_map.IsEmpty && _map.MayHaveOtherSeeds))
            {
                Want(OutagePause);
            }
        }
    }

    /// <summary>A seed has denied a pump. Returns whether another seed accepts the client, or may yet.</summary>
    public bool MayHaveOtherCredentials(ClientPump denied)
    {
        lock (_lock)
        {
            if (denied != _current)
            {
                // The survey was quicker than the denial, and the pump is about to hand its operations over.
                return !_hasMoved;
            }

            if (!denied.Site.IsUndecided || !_survey.HasSeveralSeeds)
            {
                return false;
            }

            Want(OutagePause);
            return !_map.IsSurveyed || !_map.IsEmpty;
        }
    }

    /// <summary>No further pump is opened after this.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isClosed = true;
            _timer.Dispose();
        }

        _survey.Dispose();
    }

    private ClientPump Open(KvClientOptions options)
    {
        ClientPump pump = _open(options);
        pump.Site.Follower = this;
        pump.Site.Use = SiteUse.Undecided;
        _pumps.Add(pump);
        return pump;
    }

    private void Want(TimeSpan pause)
    {
        lock (_lock)
        {
            if (_isClosed || _pause <= pause)
            {
                return;
            }

            _pause = pause;
            if (!_isSurveying)
            {
                SetTimer(pause);
            }
        }
    }

    private void SetTimer(TimeSpan pause)
    {
        TimeSpan left = _surveyedAt is { } last ? pause - _clock.GetElapsedTime(last) : TimeSpan.Zero;
        _timer.Change(left > TimeSpan.Zero ? left : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    private async Task SurveyAsync()
    {
        lock (_lock)
        {
            if (_isSurveying || _isClosed)
            {
                return;
            }

            _isSurveying = true;
            _pause = null;
        }

        await _survey.RunAsync((machine, routes) => OnResponse(machine, routes.ClusterId, routes))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _map.IsSurveyed = true;
            Decide();
            _isSurveying = false;
            _surveyedAt = _clock.GetTimestamp();
            if (_pause is { } pause && !_isClosed)
            {
                SetTimer(pause);
            }
        }
    }

    private void Decide()
    {
        if (_isClosed)
        {
            return;
        }

        if (_map.Choose() is { } clusterId)
        {
            Use(clusterId);
        }

        if (_current.Site.IsUndecided)
        {
            _current.Site.Use = _map.FindConflict() is null ? SiteUse.Undecided : SiteUse.Conflict;
            Want(OutagePause);
        }
        else if (_map.MayHaveRival)
        {
            Want(CalmPause);
        }
    }

    private void Use(ulong clusterId)
    {
        ClientPump before = _current;
        ClientPump next = before.ClusterId == clusterId
            ? before
            : _pumps.Find(pump => pump.ClusterId == clusterId)
                ?? Open(_map.OptionsOf(clusterId, _survey.Sites));
        next.Site.Use = SiteUse.Chosen;
        if (next == before)
        {
            return;
        }

        _current = next;
        if (!before.Site.IsUndecided)
        {
            _log?.LogWarning(
                "cluster {Next} has become the primary, so the client leaves cluster {Before}",
                new ClusterId(clusterId), new ClusterId(before.ClusterId));
            _hasMoved = true;
            ClientMetrics.OnSiteChanged();
            Interlocked.Exchange(ref _left, new CancellationTokenSource()).Cancel();
        }

        before.Site.Use = SiteUse.Left;
    }
}
