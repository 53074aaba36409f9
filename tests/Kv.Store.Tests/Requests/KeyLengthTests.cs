using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Tests.Requests;

/// <summary>Keys as long as they can be, and those that a lowered limit would not let in any more.</summary>
public sealed class KeyLengthTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Scan_PagesOfOneRow_PassTheLongestKeys(bool reverse)
    {
        using var rig = new StoreRig();
        ByteString[] keys = [.. Enumerable.Range(0, 4).Select(i => Key((byte)i))];
        rig.Write([.. keys.Select(key => new Mutation { Key = key })]);
        ScanRequest scan = new() { Limit = 1, Reverse = reverse, StartKey = keys[0], EndKey = StoreRig.Text("b") };

        var found = new List<ByteString>();
        for (bool more = true; more;)
        {
            ScanResponse page = rig.Ask(new Request { Scan = scan }).Scan;
            found.AddRange(page.Rows.Select(row => row.Key));
            more = page.More;
            scan = scan.Clone();
            if (reverse)
            {
                scan.EndKey = page.NextKey;
            }
            else
            {
                scan.StartKey = page.NextKey;
            }
        }

        Assert.Equal(reverse ? keys.Reverse() : keys, found);
    }

    [Fact]
    public void LoweredLimit_HoldsForKeysThatAreWrittenOnly()
    {
        using var rig = new StoreRig(new Limits { KeyBytesMax = 8 });
        ByteString key = Key(1);
        ByteString behind = ByteString.CopyFrom([.. key.Span, 0]);
        var multiGet = new MultiGetRequest();
        multiGet.Keys.Add(key);

        Assert.NotNull(rig.Ask(new Request { Get = new GetCommand { Key = key } }).Get);
        Assert.NotNull(rig.Ask(new Request { MultiGet = multiGet }).MultiGet);
        Assert.NotNull(rig.Ask(new Request { Scan = new ScanRequest { StartKey = key, EndKey = behind } }).Scan);
        Assert.Equal(1UL, rig.Write(new Mutation { Kind = MutationKind.Delete, Key = key }).Revision);
        Assert.Equal(
            2UL, rig.Write(new Mutation { Kind = MutationKind.DeleteRange, Key = key, EndKey = behind }).Revision);
        Assert.Equal("the key has 8192 bytes, at most 8 are allowed (limits.keyBytesMax)",
            rig.Refused(new Mutation { Key = key }).Message);
    }

    private static ByteString Key(byte last)
    {
        byte[] key = new byte[Limits.KeyBytesCeiling];
        key.AsSpan().Fill((byte)'a');
        key[^1] = last;
        return ByteString.CopyFrom(key);
    }
}
