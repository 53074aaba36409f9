using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class ScanRowsTests
{
    [Fact]
    public void PackedRow_HasItsKnownBytes()
    {
        var row = new KeyValue { Key = Bytes(1), Value = Bytes(2), Revision = 300, TtlMs = 5 };

        Assert.Equal("0102AC0205010202", Convert.ToHexString(ScanRows.Pack([row]).Chunks.Single().Span));
    }

    [Fact]
    [Seeded]
    public void Rows_OfAnySize_StayAsTheyWere_WhenThePackerIsUsedAgain()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        var packer = new RowPacker();
        KeyValue[][] pages = [.. Enumerable.Range(0, 4).Select(page => Enumerable.Range(0, 30 * page)
            .Select(_ => RandomRow(random)).ToArray())];

        ScanRows all = pages.Select(Pack).ToList().Aggregate(static (earlier, later) => earlier.Concat(later));

        Assert.Equal(pages.SelectMany(static page => page), all.Select(static row => row.ToMessage()));
        Assert.Equal(pages[1][..7], all.Truncate(7).Select(static row => row.ToMessage()));

        ScanRows Pack(KeyValue[] page)
        {
            Array.ForEach(page, row => packer.Add(row.Key.Span, row.Value.Span, row.Revision, row.TtlMs));
            return packer.Take();
        }
    }

    [Fact]
    public void Rows_TruncatedAtAnyByte_AreMalformed()
    {
        var row = new KeyValue { Key = Bytes(3), Value = Bytes(200), Revision = ulong.MaxValue };
        ByteString whole = ScanRows.Pack([row, row]).Chunks.Single();

        Assert.All(Enumerable.Range(0, whole.Length), length => Assert.Throws<MalformedDataException>(
            () => new ScanRows([ByteString.CopyFrom(whole.Span[..length])], 2).ToList()));
    }

    private static ByteString Bytes(int length) => ByteString.CopyFrom([.. Enumerable.Repeat((byte)length, length)]);

    private static KeyValue RandomRow(DeterministicRandom random) => new()
    {
        Key = Bytes(random.Next(1, 300)),
        Value = Bytes(random.Chance(0.1) ? random.Next(65_000, 66_000) : random.Next(1 << random.Next(16))),
        Revision = 1UL << random.Next(64),
        TtlMs = (ulong)random.Next(2),
    };
}
