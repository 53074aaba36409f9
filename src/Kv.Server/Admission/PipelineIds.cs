// Owns what must be known of a pipeline's message that is rejected without being decoded: the id of each request, so
// that it gets a response, and a new token. It takes the bytes as they arrive, and keeps only the start of each field.
using System.Text;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Server.Admission;

internal sealed class PipelineIds(int countMax)
{
    public const int TokenBytesMax = 1_024;

    private readonly byte[] _head = new byte[TokenBytesMax];
    private readonly List<(ulong Id, bool IsAsk)> _requests = [];

    // The field that is being read: first its tag, then its length, then so many bytes.
    private Part _part;
    private ulong _tag;
    private ulong _varint;
    private int _shift;
    private long _leftBytes;
    private int _headBytes;

    private enum Part
    {
        Tag,
        Length,
        Value,
    }

    /// <summary>At most one more than the limit. An ASK is the status query of a transaction.</summary>
    public IReadOnlyList<(ulong Id, bool IsAsk)> Requests => _requests;

    public string? Token { get; private set; }

    /// <exception cref="InvalidDataException">The message is malformed.</exception>
    public void Feed(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int taken = _part == Part.Value ? FeedValue(bytes) : FeedVarint(bytes[0]);
            bytes = bytes[taken..];
            if (_part == Part.Value && _leftBytes == 0)
            {
                EndField();
            }
        }
    }

    private static (ulong Id, bool IsAsk) ReadRequest(CodedInputStream head)
    {
        ulong id = 0;
        for (uint tag = head.ReadTag(); tag != 0; tag = head.ReadTag())
        {
            int number = WireFormat.GetTagFieldNumber(tag);
            if (number == Request.IdFieldNumber)
            {
                id = head.ReadUInt64();
            }
            else if (WireFormat.GetTagWireType(tag) != WireFormat.WireType.LengthDelimited)
            {
                head.SkipLastField();
            }
            else
            {
                // Encoders write fields by number, so this is the command, and the id is known.
                bool isAsk = number == Request.StepFieldNumber && head.ReadLength() > 0
                    && WireFormat.GetTagFieldNumber(head.ReadTag()) == TransactionStep.KindFieldNumber
                    && head.ReadEnum() == (int)StepKind.Ask;
                return (id, isAsk);
            }
        }

        return (id, false);
    }

    private int FeedVarint(byte next)
    {
        _varint |= (ulong)(next & 0x7F) << _shift;
        _shift += 7;
        if (next >= 0x80)
        {
            return _shift < 35 ? 1 : throw new InvalidDataException("a tag or a length is too long");
        }

        if (_part == Part.Tag)
        {
            _tag = _varint;
            _part = WireFormat.GetTagWireType((uint)_tag) == WireFormat.WireType.LengthDelimited
                ? Part.Length
                : throw new InvalidDataException("a field is neither a request nor a token");
        }
        else
        {
            _leftBytes = (long)_varint;
            _headBytes = 0;
            _part = Part.Value;
        }

        _varint = 0;
        _shift = 0;
        return 1;
    }

    private int FeedValue(ReadOnlySpan<byte> bytes)
    {
        int taken = (int)Math.Min(bytes.Length, _leftBytes);
        int kept = Math.Min(taken, _head.Length - _headBytes);
        bytes[..kept].CopyTo(_head.AsSpan(_headBytes));
        _headBytes += kept;
        _leftBytes -= taken;
        return taken;
    }

    private void EndField()
    {
        _part = Part.Tag;
        int number = WireFormat.GetTagFieldNumber((uint)_tag);
        if (number == PipelineRequest.TokenFieldNumber && _headBytes > 0)
        {
            Token = Encoding.UTF8.GetString(_head, 0, _headBytes);
        }
        else if (number == PipelineRequest.RequestsFieldNumber && _requests.Count <= countMax)
        {
            using var head = new CodedInputStream(_head, 0, _headBytes);
            _requests.Add(ReadRequest(head));
        }
    }
}
