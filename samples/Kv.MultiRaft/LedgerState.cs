using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Kv.MultiRaft;

/// <summary>A command of the state machine.</summary>
internal sealed record Deposit(string Account, long Amount);

/// <summary>The state of one partition after its first <paramref name="Applied"/> commands.</summary>
internal sealed record LedgerState(long Applied, ImmutableSortedDictionary<string, long> Balances)
{
    public static LedgerState Empty { get; } = new(0, ImmutableSortedDictionary<string, long>.Empty);

    /// <summary>Every instance runs this, so it must be deterministic and never throw.</summary>
    public LedgerState Apply(Deposit deposit)
    {
        // An overdraft is ignored, so the order of the commands matters.
        long balance = unchecked(Balances.GetValueOrDefault(deposit.Account) + deposit.Amount);
        return new LedgerState(Applied + 1, balance < 0 ? Balances : Balances.SetItem(deposit.Account, balance));
    }
}

[JsonSerializable(typeof(Deposit))]
[JsonSerializable(typeof(LedgerState[]))]
[JsonSerializable(typeof(string))]
internal sealed partial class LedgerJson : JsonSerializerContext;
