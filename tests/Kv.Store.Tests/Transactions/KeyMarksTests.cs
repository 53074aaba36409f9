using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Transactions;

namespace Kv.Store.Tests.Transactions;

/// <summary>The stored bytes of intents. Every later release has to read them (Format law).</summary>
public sealed class KeyMarksTests
{
    /// <summary>Session, sequence 7 and stamp 9; primary key "z"; region time 1,000; patience 2,000 ms.</summary>
    private const string Owner = "11111111111111111111111111111111" + "0709" + "017A" + "E807" + "D00F";

    /// <summary>Sequence 5 and stamp 9; the user keys from "a" to "b".</summary>
    private const string Listed = "0509" + "020261" + "020262";

    [Fact]
    public void RangeIntentOfProtocol8_IsReadAndWrittenUnchanged()
    {
        // No intents on the key, no commit records, and one range intent that ends at "f".
        const string Stored = "00" + "00" + "01" + Owner + "00" + "0166";

        var marks = KeyMarks.Decode(Convert.FromHexString(Stored));

        Hold range = Assert.Single(marks.Ranges);
        Assert.Equal((7UL, 9UL), (range.Transaction.Sequence, range.Transaction.Stamp));
        Assert.Equal((1_000UL, 2_000U, HoldKind.Shared), (range.RegionTime, range.PatienceMs, range.Kind));
        Assert.Equal("z"u8.ToArray(), range.Anchor);
        Assert.Equal("f"u8.ToArray(), range.End);
        Assert.Empty(marks.Holds);
        Assert.Equal(Stored, Convert.ToHexString(marks.Encode()));
    }

    [Fact]
    public void IntentWithoutARange_HasTheBytesThatEarlierReleasesRead()
    {
        const string Stored = "01" + Owner + "0200" + "00";

        var marks = KeyMarks.Decode(Convert.FromHexString(Stored));

        Assert.Equal(HoldKind.Delete, Assert.Single(marks.Holds).Kind);
        Assert.Empty(marks.Ranges);
        Assert.Equal(Stored, Convert.ToHexString(marks.Encode()));
    }

    [Fact]
    public void StagedIntentOfProtocol9_IsReadAndWrittenUnchanged()
    {
        var marks = KeyMarks.Decode(Convert.FromHexString("01" + Owner + "8200" + "08" + Listed + "00"));

        Hold hold = Assert.Single(marks.Holds);
        StagedHold listed = Assert.Single(StagedHolds.Decode(hold.Staged));
        Assert.Equal((HoldKind.Delete, 5UL, 9UL), (hold.Kind, listed.Sequence, listed.Stamp));
        Assert.Equal(("a", "b"), (listed.StartKey.ToStringUtf8(), listed.EndKey.ToStringUtf8()));
        Assert.Equal("01" + Owner + "8200" + "08" + Listed + "00", Convert.ToHexString(marks.Encode()));
    }

    [Fact]
    public void StagingStepOfProtocol9_IsRead()
    {
        const string Session = "11111111111111111111111111111111";

        // A step of version 4 with its identity; a hold with its transaction, flag 2, patience and primary key; what it
        // stages; and a delete of that key.
        const string Logged = "0204" + Session + "060900" + "00" + Session + "0709" + "02" + "D00F" + "02027A"
            + "08" + Listed + "0001" + "0102027A";

        var command = new CommandReader(Convert.FromHexString(Logged));

        Assert.Equal((StepKind.Hold, true, false), (command.Step.Kind, command.Step.Stages, command.Step.Committed));
        Assert.Equal(Listed, Convert.ToHexString(command.Step.Spans));
        Assert.True(command.TryRead(out CommandMutation mutation));
        Assert.Equal((MutationKind.Delete, "027A"), (mutation.Kind, Convert.ToHexString(mutation.Key)));
    }
}
