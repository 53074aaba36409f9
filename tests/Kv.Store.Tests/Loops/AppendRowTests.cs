using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Wire;

namespace Kv.Store.Tests.Loops;

public sealed class AppendRowTests
{
    private static readonly AppendRow[] Rows =
    [
        Row(MessageKind.Append, 1, "123456789"u8.ToArray()),
        Row(MessageKind.AppendResponse, ulong.MaxValue - 20),
        Row(MessageKind.Append, 1UL << 63, [], new byte[70_000], [1]),
    ];

    [Fact]
    public void Row_HasTheDocumentedLayout() => Assert.Equal(
        "0500" + "010203040506070809" + "FEFFFFFFFFFFFFFF" + "01" + "0501839206E3",
        Convert.ToHexString(Encode(Rows[0]).Rows.Span));

    [Fact]
    public void Rows_ThroughTheWire_KeepEveryFieldAndTheirOrder() =>
        AssertDecodes(AppendRows.Parser.ParseFrom(Encode(Rows).ToByteArray()), isWhole: true, Rows);

    [Fact]
    public void CorruptPayload_DropsItsRowAlone()
    {
        AppendRows encoded = Encode(Rows);
        encoded.Payloads[0] = ByteString.CopyFromUtf8("123456780");

        AssertDecodes(encoded, isWhole: false, Rows[1..]);
    }

    [Fact]
    public void MissingPayload_DropsItsRow()
    {
        AppendRows encoded = Encode(Rows);
        encoded.Payloads.RemoveAt(3);

        AssertDecodes(encoded, isWhole: false, Rows[..2]);
    }

    [Fact]
    public void RowOfAnotherKind_IsDropped() =>
        AssertDecodes(Encode(Row(MessageKind.Vote, 1), Rows[0]), isWhole: false, Rows[0]);

    [Fact]
    public void Rows_TruncatedAtAnyByte_GiveTheWholeRowsBeforeIt()
    {
        int[] ends = [.. Enumerable.Range(1, Rows.Length).Select(count => Encode(Rows[..count]).Rows.Length)];
        for (int length = 1; length < ends[^1]; length++)
        {
            AppendRows encoded = Encode(Rows);
            encoded.Rows = ByteString.CopyFrom(encoded.Rows.Span[..length]);

            AssertDecodes(encoded, ends.Contains(length), Rows[..ends.Count(end => end <= length)]);
        }
    }

    [Fact]
    [Seeded]
    public Task ParserFuzz_MutatedRows_GiveOnlyEntriesWithTheirChecksum()
    {
        AppendRows encoded = Encode(Rows);
        return Fuzzer.RunAsync([encoded.Rows.ToByteArray()], input =>
        {
            List<AppendRow> rows = [];
            encoded.Rows = ByteString.CopyFrom(input);

            AppendRow.TryDecode(encoded, rows);

            Entry[] entries = [.. rows.SelectMany(row => row.Message.Entries)];
            Assert.InRange(entries.Length, 0, encoded.Payloads.Count);
            Assert.All(entries, entry => Assert.Equal(entry.DataCrc, Crc32C.Compute(entry.Data.Span)));
            AssertDecodes(Encode([.. rows]), isWhole: true, [.. rows]);
        });
    }

    private static AppendRows Encode(params AppendRow[] rows) => AppendRow.Encode(rows, new());

    private static void AssertDecodes(AppendRows encoded, bool isWhole, params AppendRow[] expected)
    {
        List<AppendRow> rows = [];
        Assert.Equal(isWhole, AppendRow.TryDecode(encoded, rows));
        Assert.Equal(expected.Select(row => row.ToWire()), rows.Select(row => row.ToWire()));
    }

    /// <summary>Its fields count up from <paramref name="first"/>.</summary>
    private static AppendRow Row(MessageKind kind, ulong first, params byte[][] payloads) => new(
        new RegionId(first),
        first + 1,
        new Message
        {
            Kind = kind,
            Reject = kind == MessageKind.AppendResponse,
            From = new PeerId(first + 2),
            To = new PeerId(first + 3),
            Term = new Term(first + 4),
            LogIndex = new LogIndex(first + 5),
            LogTerm = new Term(first + 6),
            Commit = new LogIndex(first + 7),
            RejectHint = new LogIndex(first + 8),
            SentAt = new Instant(-2),
            Entries =
            [
                .. payloads.Select((data, i) => new Entry(
                    new LogIndex(first + 6 + (ulong)i), new Term(first + 4),
                    i == 0 ? EntryKind.Normal : EntryKind.ConfChange, data, Crc32C.Compute(data))),
            ],
        });
}
