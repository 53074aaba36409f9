// Owns the proofs of reads: the keys with their revisions, and the ranges with their rows. A commit replays them into a
// draft, so each is validated by itself, as the reads of a .NET transaction are.
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Server.Routing;

internal static class Proofs
{
    private const byte Format = 1;

    private const int KeysMax = CommitOperation.KeysMax + ScanLimits.RowsMax;

    /// <summary>Reads may repeat keys, so a transaction within its limits can have more than those allow.</summary>
    private const int EntriesMax = 4 * KeysMax;

    /// <summary>Each range is compared with all that were read before.</summary>
    private const int RangesMax = 10 * Limits.TransactionRangesMax;

    public static string Write((ByteString Key, GetResult Read)[] keys, TransactionScan[] scans) =>
        OpaqueText.Write(Format, output =>
        {
            output.WriteUInt32((uint)keys.Length);
            foreach ((ByteString key, GetResult read) in keys)
            {
                output.WriteBytes(key);
                output.WriteUInt64(read.Found ? read.Revision : 0);
            }

            TransactionScan[] paged = [.. scans.Where(static scan => scan.PageCount > 0)];
            output.WriteUInt32((uint)paged.Length);
            Array.ForEach(paged, scan => Write(output, scan));
        });

    /// <exception cref="GatewayException">A proof is not valid, or they are too many.</exception>
    public static TransactionDraft Replay(IEnumerable<string> proofs)
    {
        var draft = new TransactionDraft();
        (long entryCount, long rangeCount) = (0, 0);
        foreach (string proof in proofs)
        {
            OpaqueText.Read(proof, Format, "proof", input =>
            {
                for (uint left = Count(input, ref entryCount, EntriesMax); left > 0; left--)
                {
                    draft.NoteRead(input.ReadBytes().Span, input.ReadUInt64());
                }

                for (uint left = Count(input, ref rangeCount, RangesMax); left > 0; left--)
                {
                    draft.NoteScan(ReadScan(input, ref entryCount));
                }

                return draft;
            });
        }

        return draft.ReadCount <= KeysMax ? draft : throw GatewayException.Invalid(
            $"the transaction has read {draft.ReadCount} keys and rows, the limit is {KeysMax}");
    }

    private static void Write(CodedOutputStream output, TransactionScan scan)
    {
        foreach (KeyInterval range in (KeyInterval[])[scan.Protected, scan.Requested])
        {
            output.WriteBytes(range.Start);
            output.WriteBytes(KeyRanges.OpenEnd(range.End));
        }

        output.WriteUInt32((uint)scan.Stored.Count);
        foreach (KeyValue row in scan.Stored)
        {
            output.WriteBytes(row.Key);
            output.WriteUInt64(row.Revision);
            output.WriteBool(row.TtlMs > 0);
        }
    }

    private static ProvenScan ReadScan(CodedInputStream input, ref long entryCount)
    {
        var scan = new ProvenScan(ReadRange(input), ReadRange(input), []);
        for (uint left = Count(input, ref entryCount, EntriesMax); left > 0; left--)
        {
            var row = new KeyValue { Key = input.ReadBytes(), Revision = input.ReadUInt64() };
            row.TtlMs = input.ReadBool() ? 1u : 0;
            OpaqueText.Require(row.Revision > 0 && scan.Protected.Contains(row.Key));
            scan.Stored.Add(row);
        }

        return scan;
    }

    private static KeyInterval ReadRange(CodedInputStream input)
    {
        KeyInterval range = KeyRanges.Close(input.ReadBytes().Span, input.ReadBytes().Span);
        OpaqueText.Require(!range.IsEmpty);
        return range;
    }

    private static uint Count(CodedInputStream input, ref long sum, int max)
    {
        uint count = input.ReadUInt32();
        sum += count;
        return sum <= max ? count : throw GatewayException.Invalid(
            $"the proofs have more than {EntriesMax} keys or {RangesMax} ranges; read less in one transaction");
    }

    private sealed record ProvenScan(KeyInterval Protected, KeyInterval Requested, List<KeyValue> Stored) : IScanResult
    {
        public int PageCount => 1;
    }
}
