// Owns the count of the objects that a protocol buffer would become, taken from its bytes without decoding it. Two
// bytes on the wire can be an object of a hundred.
using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Server.Admission;

/// <summary>What an encoded message holds.</summary>
internal struct MessageCount
{
    /// <summary>Nested messages, elements of lists, and unknown fields.</summary>
    public long Items;

    /// <summary>The first list that is longer than its limit; null = none is.</summary>
    public RegionError? TooMany;

    /// <summary>Of a pipeline's message; null = it has none.</summary>
    public string? Token;
}

/// <summary>The fields of one message type, by number. Immutable.</summary>
internal sealed class MessageShape
{
    /// <summary>Protobuf's own limit.</summary>
    private const int DepthMax = 100;

    /// <summary>So many numbers of a packed list take about as much as one object.</summary>
    private const int PackedPerItem = 16;

    private Field?[] _fields = [];
    private ListLimit? _limit;
    private int _tokenNumber;

    public static MessageShape Of(
        MessageDescriptor type, Limits limits, Dictionary<MessageDescriptor, MessageShape> known)
    {
        if (known.TryGetValue(type, out MessageShape? shape))
        {
            return shape;
        }

        shape = new MessageShape { _limit = LimitOf(type, limits) };
        known.Add(type, shape);
        shape._tokenNumber = type == PipelineRequest.Descriptor ? PipelineRequest.TokenFieldNumber : 0;
        IList<FieldDescriptor> fields = type.Fields.InFieldNumberOrder();
        shape._fields = new Field?[fields.Count == 0 ? 0 : fields[^1].FieldNumber + 1];
        foreach (FieldDescriptor field in fields)
        {
            MessageShape? nested = field.FieldType == FieldType.Message ? Of(field.MessageType, limits, known) : null;
            bool hasLength = field.FieldType is FieldType.Message or FieldType.Bytes or FieldType.String;
            shape._fields[field.FieldNumber] = new Field(nested, field.IsRepeated, hasLength);
        }

        return shape;
    }

    /// <summary>Counts up to the first malformed byte, where decoding stops too.</summary>
    public MessageCount Count(in ReadOnlySequence<byte> message)
    {
        var reader = new SequenceReader<byte>(message);
        var count = default(MessageCount);
        TryCount(ref reader, message.Length, depth: 0, ref count);
        return count;
    }

    private static ListLimit? LimitOf(MessageDescriptor type, Limits limits)
    {
        if (type == PipelineRequest.Descriptor)
        {
            return new ListLimit(type.Fields["requests"], limits.PipelineCountMax, "limits.pipelineCountMax");
        }

        if (type == MultiGetRequest.Descriptor)
        {
            return new ListLimit(type.Fields["keys"], limits.MultiGetCountMax, "limits.multiGetCountMax");
        }

        if (type == TransactionStep.Descriptor)
        {
            return new ListLimit(type.Fields["mutations"], limits.StepCountMax, "limits.batchCountMax");
        }

        bool isWrite = type == WriteRequest.Descriptor || type == WriteCommand.Descriptor;
        return isWrite ? new ListLimit(type.Fields["mutations"], limits.BatchCountMax, "limits.batchCountMax") : null;
    }

    private static bool TryReadVarint(ref SequenceReader<byte> reader, out ulong value)
    {
        value = 0;
        for (int shift = 0; shift < 70 && reader.TryRead(out byte next); shift += 7)
        {
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }

    private static bool TrySkip(ref SequenceReader<byte> reader, WireFormat.WireType type)
    {
        int bytes = type switch
        {
            WireFormat.WireType.Fixed64 => 8,
            WireFormat.WireType.Fixed32 => 4,
            _ => 0,
        };
        if (reader.Remaining < bytes)
        {
            return false;
        }

        reader.Advance(bytes);
        return type != WireFormat.WireType.Varint || TryReadVarint(ref reader, out _);
    }

    private bool TryCount(ref SequenceReader<byte> reader, long end, int depth, ref MessageCount count)
    {
        long listed = 0;
        bool isWellFormed = depth <= DepthMax;
        while (isWellFormed && reader.Consumed < end)
        {
            isWellFormed = TryReadVarint(ref reader, out ulong tag);
            int number = WireFormat.GetTagFieldNumber((uint)tag);
            WireFormat.WireType type = WireFormat.GetTagWireType((uint)tag);
            Field? field = number < _fields.Length ? _fields[number] : null;
            bool hasLength = type == WireFormat.WireType.LengthDelimited;
            if (field is not { IsRepeated: false, Nested: null } || field.HasLength != hasLength)
            {
                count.Items++;
            }

            listed += number == _limit?.Number ? 1 : 0;
            isWellFormed = isWellFormed
                && (hasLength ? TryCountValue(ref reader, number, field, depth, ref count) : TrySkip(ref reader, type));
        }

        if (listed > _limit?.CountMax)
        {
            count.TooMany ??= _limit.Exceeded(listed);
        }

        return isWellFormed;
    }

    private bool TryCountValue(
        ref SequenceReader<byte> reader, int number, Field? field, int depth, ref MessageCount count)
    {
        // Decoders ignore the high bits of a length.
        if (!TryReadVarint(ref reader, out ulong whole) || (uint)whole > reader.Remaining)
        {
            return false;
        }

        long length = (uint)whole;
        if (field?.Nested is { } nested)
        {
            return nested.TryCount(ref reader, reader.Consumed + length, depth + 1, ref count);
        }

        if (field is { IsRepeated: true, HasLength: false })
        {
            count.Items += length / PackedPerItem;
        }
        else if (number == _tokenNumber && length > 0)
        {
            ReadOnlySequence<byte> text = reader.UnreadSequence.Slice(0, Math.Min(length, PipelineIds.TokenBytesMax));
            count.Token = System.Text.Encoding.UTF8.GetString(text.ToArray());
        }

        reader.Advance(length);
        return true;
    }

    private sealed record Field(MessageShape? Nested, bool IsRepeated, bool HasLength);

    private sealed record ListLimit(FieldDescriptor List, int CountMax, string Setting)
    {
        public int Number { get; } = List.FieldNumber;

        public RegionError Exceeded(long count) => new()
        {
            Message = $"the message holds {count} {List.Name}, at most {CountMax} are allowed ({Setting})",
            InvalidRequest = new InvalidRequest { Field = List.Name },
        };
    }
}
