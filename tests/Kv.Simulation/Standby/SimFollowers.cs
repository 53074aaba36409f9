// Owns applications that have the seeds of both sites, and judges them (Site law). Each append adds a word of its own,
// so a read shows a write that is missing, applied twice, or applied despite a definite failure.
using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Standby;

internal sealed class SimFollowers(
    IReadOnlyList<string> primarySeeds, SimNetwork network, ModelSite standby, SimTimers clock, EventQueue events,
    DeterministicRandom random, Action<string> problem)
{
    private const int ClientCount = 3;
    private const int WordsPerKey = 16;
    private const long Ms = 1_000_000;

    private readonly List<(SiteFollower Follower, SiteLine Line)> _clients = [];
    private readonly List<int> _acknowledged = [];
    private readonly HashSet<int> _failed = [];
    private int _wordCount;
    private bool _isCalm;
    private bool _isStopped;

    /// <summary>Operations in progress.</summary>
    public int OpenCount { get; private set; }

    public bool HaveMoved => _clients.TrueForAll(static one => one.Follower.Current.ClusterId == ModelSite.Id);

    public void Begin()
    {
        for (int i = 0; i < ClientCount; i++)
        {
            string[] seeds =
                random.Chance(0.5) ? [ModelSite.Address, .. primarySeeds] : [.. primarySeeds, ModelSite.Address];
            var options = new KvClientOptions { Seeds = seeds, Clock = clock };
            var line = new SiteLine(options, network, standby, events, random.Fork());
            var follower = new SiteFollower(new SiteSurvey([line]), site => Open(site, line));
            _clients.Add((follower, line));
            Repeat(done => Append(follower, done));
            Repeat(done => Read(follower, done));
            Disturb(line);
        }
    }

    /// <summary>No further response is lost.</summary>
    public void Calm() => _isCalm = true;

    public void Stop() => _isStopped = true;

    /// <summary>After the last operation.</summary>
    public void Judge()
    {
        _clients.ForEach(static client => client.Follower.Dispose());
        if (!HaveMoved)
        {
            problem("a client with the seeds of both sites has not followed the switchover");
        }

        for (int key = 0; key * WordsPerKey < _wordCount; key++)
        {
            Judge(key, standby.Read(KeyOf(key)), _acknowledged.Count);
        }
    }

    /// <summary>Above the range deletes of other clients.</summary>
    private static ByteString KeyOf(int number) =>
        ByteString.CopyFrom([0xff, 0xff, (byte)'f', .. Encoding.UTF8.GetBytes($"{number}")]);

    private ClientPump Open(KvClientOptions options, SiteLine line)
    {
        var pump = new ClientPump(options, random.Fork(), new SessionId(random.NextUInt64(), random.NextUInt64()));
        pump.SetTransport(line.Connect(pump));
        _ = new SimPump(
            pump, events, random, "follower", 20_000, usesDisk: false, new SimMachine(), clock: null,
            e => throw new InvalidOperationException("follower", e));
        return pump;
    }

    private void Disturb(SiteLine line)
    {
        bool isSilent = !_isCalm && line.SilentCluster == 0 && random.Chance(0.5);
        line.SilentCluster = isSilent ? SiteLine.ClusterAt(line.Site.Seeds[random.Next(2) == 0 ? 0 : ^1]) : 0;
        if (!_isCalm)
        {
            events.After(random.Next(100, 2_000) * Ms, "site silence", () => Disturb(line));
        }
    }

    private void Repeat(Action<Action> operate) => events.After(random.Next(1, 200) * Ms, "follower next", () =>
    {
        if (!_isStopped)
        {
            OpenCount++;
            operate(() =>
            {
                OpenCount--;
                Repeat(operate);
            });
        }
    });

    private void Append(SiteFollower follower, Action done)
    {
        int word = _wordCount++;
        var append = new Mutation
        {
            Kind = MutationKind.Append,
            Key = KeyOf(word / WordsPerKey),
            Value = ByteString.CopyFromUtf8($"{word} "),
        };
        follower.Current.Submit(WriteOperation.Of(append, completed: write =>
        {
            if (write.Error is null)
            {
                _acknowledged.Add(word);
            }
            else if (write.Error is not KvException { MaybeApplied: true })
            {
                _failed.Add(word);
            }

            done();
        }));
    }

    private void Read(SiteFollower follower, Action done)
    {
        int acknowledgedCount = _acknowledged.Count;
        int key = _acknowledged.LastOrDefault() / WordsPerKey;
        follower.Current.Submit(new GetOperation(KeyOf(key).Span)
        {
            Completed = get =>
            {
                if (get.Error is null)
                {
                    Judge(key, Encoding.UTF8.GetString(((GetOperation)get).Value.Span), acknowledgedCount);
                }

                done();
            },
        });
    }

    /// <param name="key">The key's number.</param>
    /// <param name="value">What a read has returned.</param>
    /// <param name="acknowledgedCount">So many appends were acknowledged before that read began.</param>
    private void Judge(int key, string value, int acknowledgedCount)
    {
        int[] words = [.. value.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)];
        IEnumerable<int> due = _acknowledged.Take(acknowledgedCount).Where(word => word / WordsPerKey == key);
        string? fault = due.Except(words).Any() ? "lacks an acknowledged write"
            : words.Distinct().Count() < words.Length ? "has a write twice"
            : _failed.Overlaps(words) ? "has a write that has definitely failed"
            : null;
        if (fault is not null)
        {
            problem($"a client that follows a switchover has read '{value}' in key {key}, which {fault}");
        }
    }
}
