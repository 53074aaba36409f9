// Owns the judgement of transactions that scan. Each is a script of reads and writes on a band of keys. The scripts are
// replayed on a plain sorted map, in the order in which stores first applied their commits: every scan must return what
// it returned in the run. So no room is overbooked, no job is taken twice, and an index equals its records.
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Simulation.Workload;
using Kv.Store;

namespace Kv.Simulation.Checks;

/// <summary>A write, or a scan with the rows that it has returned.</summary>
internal sealed record RangeStep(
    Mutation? Write, KvRange Range = default, int? Limit = null, bool Reverse = false, string Rows = "");

internal sealed class RangeScript(SimOperation operation)
{
    public SimOperation Operation => operation;

    public List<RangeStep> Steps { get; } = [];

    /// <summary>Rows with a TTL that it has seen. The replay leaves them out.</summary>
    public List<ByteString> SeenExpiring { get; } = [];

    public Instant CommittedAt { get; set; } = Instant.Never;
}

public sealed class RangeBook(TimeProvider clock, Action<string> problem)
{
    /// <summary>Slots from here on have rows with a TTL.</summary>
    public const int FirstExpiringSlot = 224;

    private readonly List<RangeScript> _scripts = [];
    private readonly List<RangeScript> _commits = [];
    private readonly Dictionary<Mutation, RangeScript> _writers = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<(SessionId, ulong), RangeScript> _attempts = [];
    private readonly Dictionary<ByteString, Instant> _expiredBy = [];

    /// <summary>Scripts whose operation has not ended.</summary>
    public int OpenCount => _scripts.Count(static script => script.Operation.Outcome == SimOutcome.Open);

    /// <summary>One of 256 keys around a bound that most worlds are founded with. No other load has keys there.
    /// </summary>
    public static byte[] KeyOf(int slot) => slot < 128 ? [0x7F, 0xFF, (byte)slot] : [0x80, 0x00, (byte)slot];

    public static KvRange RangeOf(int firstSlot, int endSlot) => new(KeyOf(firstSlot), KeyOf(endSlot));

    public static string TextOf(IEnumerable<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)> rows) =>
        string.Join(' ', rows.Select(static row => $"{row.Key.Span[2]}={new KvBytes(row.Value)}"));

    /// <summary>Learns from a request under which identity a script may commit.</summary>
    public void OnRequest(SessionId session, Request request)
    {
        ulong? sequence =
            request.Step?.Transaction?.Sequence ?? (request.Step?.Identity ?? request.Write?.Identity)?.Sequence;
        foreach (Mutation mutation in request.Step?.Mutations ?? request.Write?.Mutations ?? [])
        {
            if (_writers.TryGetValue(mutation, out RangeScript? script))
            {
                _attempts[(session, sequence!.Value)] = script;
            }
        }
    }

    public void OnApplied(AppliedCommand command)
    {
        if (_attempts.Remove((command.Identity.Session, command.Identity.Sequence), out RangeScript? script)
            && command.Told?.Outcome is null or WriteOutcome.Applied && script.CommittedAt == Instant.Never)
        {
            script.CommittedAt = Instant.Now(clock);
            _commits.Add(script);
        }
    }

    /// <summary>A get has found that a row with a TTL has expired.</summary>
    public void NoteExpired(ByteString key) => _expiredBy[key] = Instant.Now(clock);

    public void Check()
    {
        List<SortedDictionary<byte[], ByteString>> states = [new(KeyOrder.Instance)];
        foreach (RangeScript script in _commits)
        {
            states.Add(new(states[^1], KeyOrder.Instance));
            string? wrong = Replay(script, states[^1])
                ?? (script.Operation.Outcome is SimOutcome.Failed or SimOutcome.Refused ? "was told otherwise" : null)
                ?? (script.SeenExpiring.Exists(key => HasExpired(key, script)) ? "has seen an expired row" : null);
            if (wrong is not null)
            {
                problem($"operation {script.Operation.Id} ({script.Operation.Name}) has committed, but {wrong}");
                return;
            }
        }

        foreach (RangeScript script in _scripts.Where(static one => one.Operation.Outcome == SimOutcome.Ok))
        {
            if (script.CommittedAt == Instant.Never && WhyNotReader(script, states) is { } wrong)
            {
                problem($"operation {script.Operation.Id} ({script.Operation.Name}) {wrong}");
            }
        }
    }

    internal RangeScript Begin(SimOperation operation)
    {
        _scripts.Add(new RangeScript(operation));
        return _scripts[^1];
    }

    /// <summary>Its run was refused, and it runs again.</summary>
    internal void Restart(RangeScript script)
    {
        if (script.CommittedAt != Instant.Never)
        {
            problem($"operation {script.Operation.Id} has committed, but was told of a conflict");
        }

        script.Steps.Clear();
        script.SeenExpiring.Clear();
    }

    internal void NoteWrite(RangeScript script, Mutation write)
    {
        script.Steps.Add(new RangeStep(write));
        _writers[write] = script;
    }

    /// <summary>Runs the script on the state. Returns its first scan that differs; null = none does.</summary>
    private static string? Replay(RangeScript script, SortedDictionary<byte[], ByteString> state)
    {
        foreach (RangeStep step in script.Steps)
        {
            if (step.Write is { Kind: MutationKind.Delete })
            {
                state.Remove(step.Write.Key.ToByteArray());
            }
            else if (step.Write is not null)
            {
                state[step.Write.Key.ToByteArray()] = step.Write.Value;
            }
            else if (Scan(step, state) is var rows && rows != step.Rows)
            {
                return $"its scan has returned [{step.Rows}] where the rows were [{rows}]";
            }
        }

        return null;
    }

    private static string Scan(RangeStep step, SortedDictionary<byte[], ByteString> state) => TextOf(
        (step.Reverse ? state.Reverse() : state)
            .Where(row => step.Range.Contains(row.Key))
            .Take(step.Limit ?? int.MaxValue)
            .Select(static row => ((ReadOnlyMemory<byte>)row.Key, row.Value.Memory)));

    private bool HasExpired(ByteString key, RangeScript before) =>
        _expiredBy.TryGetValue(key, out Instant by) && by < before.CommittedAt;

    /// <summary>A reader sees one state: none before a commit acknowledged earlier, and none after its end.</summary>
    private string? WhyNotReader(RangeScript script, List<SortedDictionary<byte[], ByteString>> states)
    {
        if (script.Steps.Exists(static step => step.Write is not null))
        {
            return "was acknowledged, but no store has applied its commit";
        }

        int first = 1 + _commits.FindLastIndex(
            one => one.Operation.Outcome == SimOutcome.Ok && one.Operation.EndedAt < script.Operation.CalledAt);
        int last = 1 + _commits.FindLastIndex(one => one.CommittedAt <= script.Operation.EndedAt);
        return states[first..(last + 1)].Exists(state => Replay(script, state) is null)
            ? null
            : $"has read no state of its time: {Replay(script, states[first])}";
    }
}
