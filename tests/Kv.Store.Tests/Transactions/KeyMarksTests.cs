using Kv.Store.Transactions;

namespace Kv.Store.Tests.Transactions;

/// <summary>The stored bytes of intents. Every later release has to read them (Format law).</summary>
public sealed class KeyMarksTests
{
    /// <summary>Session, sequence 7 and stamp 9; primary key "z"; region time 1,000; patience 2,000 ms.</summary>
    private const string Owner = "11111111111111111111111111111111" + "0709" + "017A" + "E807" + "D00F";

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
}
