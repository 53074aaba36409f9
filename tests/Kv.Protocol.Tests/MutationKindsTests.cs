using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class MutationKindsTests
{
    [Fact]
    public void EveryKind_HasItsRow_AndNoOtherNumberHasOne()
    {
        Assert.Equal(Enum.GetValues<MutationKind>(), MutationKinds.All.Select(static row => row.Kind));
        Assert.Null(MutationKinds.Find((MutationKind)(-1)));
        Assert.Null(MutationKinds.Find(EntryCodec.Sweep));
        Assert.Equal("put_keeping_ttl", MutationKinds.Of(MutationKind.PutKeepingTtl).Name);
    }

    [Fact]
    public void EveryKind_CarriesTheFieldsOfItsRowThroughAnEntry()
    {
        foreach (MutationRow row in MutationKinds.All)
        {
            var mutation = new Mutation { Kind = row.Kind, Number = 7, TtlMs = 8, Expected = new() { Revision = 9 } };
            mutation.Value = Google.Protobuf.ByteString.CopyFromUtf8("v");
            mutation.EndKey = Google.Protobuf.ByteString.CopyFrom(2);
            byte[] command = row.Kind == MutationKind.CheckRange
                ? EntryCodec.EncodeStep(default, default, [[2, 1]], [mutation])
                : EntryCodec.EncodeWrite(default, [[2, 1]], [mutation], [[2, 2]]);
            var entry = new EntryReader(EntryCodec.EncodeEntry(1, 1, [command]));

            Assert.True(entry.TryRead(out CommandReader reader));
            Assert.True(reader.TryRead(out CommandMutation read));
            Assert.Equal(row.Takes(MutationFields.Value), !read.Value.IsEmpty);
            Assert.Equal(row.Takes(MutationFields.Expected), read.ExpectedRevision == 9);
            Assert.Equal(row.Takes(MutationFields.EndKey), !read.End.IsEmpty);
            Assert.Equal(row.Takes(MutationFields.Number), read.Number == 7);
            Assert.Equal(row.Takes(MutationFields.TtlMs), read.TtlMs == 8);
        }
    }

    [Theory]
    [InlineData("0103", false)]
    [InlineData("0106", true)]
    public void TouchOfAYear_EndsALease_OnlyInVersion6(string start, bool endsLease)
    {
        // Kind and version; an empty identity; one touch of the key 02 01, at revision 9, for 365 days.
        byte[] command = Convert.FromHexString(
            start + new string('0', 2 * 19) + "00" + "01" + "0E" + "020201" + "0309" + "80D8C4BD75");
        var entry = new EntryReader(EntryCodec.EncodeEntry(1, 1, [command]));

        Assert.True(entry.TryRead(out CommandReader reader));
        Assert.True(reader.TryRead(out CommandMutation read));
        Assert.Equal((31_536_000_000UL, endsLease), (read.TtlMs, read.EndsLease));
    }

    [Theory]
    [InlineData("0204", false)]
    [InlineData("0205", true)]
    public void Step_CountsWithTheHigherLimitOfMarkedKeys_OnlyInVersion5(string start, bool isRoomy)
    {
        // Kind and version; an empty identity; a hold of an empty transaction; one delete of the key 02 01.
        byte[] command = Convert.FromHexString(
            start + new string('0', 2 * 19) + "00" + new string('0', 2 * 22) + "00" + "01" + "01" + "020201");
        var entry = new EntryReader(EntryCodec.EncodeEntry(1, 1, [command]));

        Assert.True(entry.TryRead(out CommandReader reader));
        Assert.True(reader.TryRead(out CommandMutation read));
        Assert.Equal((MutationKind.Delete, isRoomy), (read.Kind, reader.IsRoomy));
    }
}
