using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Raft;
using Kv.Store.Apply;

namespace Kv.Store.Tests.Apply;

/// <summary>
/// Apply law: every store makes the same of an entry, also one that was updated in between. So a number that apply
/// computes with is never just changed: it takes a new entry format that brings the new number, while entries of the
/// formats before keep the old one (decision 0021).
/// </summary>
public sealed class ApplyNumbersTests
{
    public static TheoryData<string, long, long> Numbers => new()
    {
        { nameof(StoreOptions.OutcomeAgeMs), StoreOptions.Default.OutcomeAgeMs, 600_000 },
        { nameof(StoreOptions.OutcomeBytesMax), StoreOptions.Default.OutcomeBytesMax, 8_388_608 },
        { nameof(RegionApplier.FloorStep), (long)RegionApplier.FloorStep, 1_000_000 },
        { nameof(RegionApplier.StampAheadMax), (long)RegionApplier.StampAheadMax, 3_600_000_000 },
        { nameof(OnceTable.SessionBytes), OnceTable.SessionBytes, 128 },
        { nameof(OnceTable.OutcomeBytes), OnceTable.OutcomeBytes, 64 },
        { nameof(OnceTable.KeptQuarters), OnceTable.KeptQuarters, 3 },
        { nameof(RememberedResult.ResultBytesMax), RememberedResult.ResultBytesMax, 64 },
        { nameof(GuardedWrite.ValueBytesMax), GuardedWrite.ValueBytesMax, 1_048_576 },
        { nameof(StoredValue.AppendedBytesMax), StoredValue.AppendedBytesMax, 1_048_576 },
        { nameof(RegionSplit.NewRegionsMax), RegionSplit.NewRegionsMax, 64 },
        { nameof(EntryCodec.CommandCountMax), EntryCodec.CommandCountMax, 65_536 },
        { nameof(ConfChange.StepsMax), ConfChange.StepsMax, 32 },
        { nameof(ConfCheck.PeersMax), ConfCheck.PeersMax, 64 },
    };

    [Theory]
    [MemberData(nameof(Numbers))]
    public void Number_IsWhatOlderEntriesWereAppliedWith(string name, long now, long applied) => Assert.True(
        now == applied,
        $"{name} is {now}, and entries were applied with {applied}: give the new number to a new entry format, and "
        + "leave it as it was for the older ones (docs/internals/network.md)");
}
