using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>One command of an entry: its identity, then its mutations one by one.</summary>
public ref struct CommandReader
{
    /// <summary>Added to the command's kind.</summary>
    internal const byte StandbyServiceBit = 0x80;

    /// <summary>Added to the version of the command's kind.</summary>
    internal const byte PrimaryOnlyBit = 0x80;

    private SpanReader _reader;
    private int _left;

    public CommandReader(ReadOnlySpan<byte> command)
    {
        _reader = new SpanReader(command);
        byte kind = _reader.ReadByte();
        Options = (OutcomeOptions)kind & OutcomeOptions.All;
        IsFromStandbyService = (kind & StandbyServiceBit) != 0;
        kind = (byte)(kind & ~StandbyServiceBit & ~(byte)Options);
        byte version = _reader.ReadByte();
        IsPrimaryOnly = (version & PrimaryOnlyBit) != 0;
        Version = (byte)(version & ~PrimaryOnlyBit);
        IsStep = kind == (byte)CommandKind.Step && EntryCodec.BodyVersionOf(Version) != 0;
        bool isWrite = kind == (byte)CommandKind.Write
            && Version is (> 0 and <= EntryCodec.KeepingVersion) or EntryCodec.LongTouchVersion;
        if (!IsStep && !isWrite)
        {
            throw new UnknownCommandException(
                $"command kind {command[0]} version {Version} is not known to this version");
        }

        var session = SessionId.Read(_reader.Take(SessionId.Bytes));
        ulong sequence = _reader.ReadVarUInt64();
        ulong stamp = _reader.ReadVarUInt64();
        ulong lowest = _reader.ReadVarUInt64();
        Identity = new CommandIdentity(session, sequence, stamp, lowest);
        if (IsStep)
        {
            Step = EntryCodec.ReadStep(ref _reader, Version);
            IsRoomy = Version >= EntryCodec.RoomyStepVersion;
            Version = EntryCodec.BodyVersionOf(Version);
        }

        FirstIndex = IsPlain ? 0 : (uint)_reader.ReadVarInt32(int.MaxValue);
        _left = MutationCount = _reader.ReadVarInt32(int.MaxValue);
    }

    /// <summary>Of a write; the mutations of a step are those of the newest.</summary>
    public byte Version { get; }

    /// <summary>Whether it is a step of a transaction: see <see cref="Step"/>.</summary>
    public bool IsStep { get; }

    public CommandStep Step { get; }

    /// <summary>Whether it is a step of <see cref="EntryCodec.RoomyStepVersion"/>.</summary>
    public bool IsRoomy { get; }

    public OutcomeOptions Options { get; }

    /// <summary>Whether a read-only region executes it.</summary>
    public bool IsFromStandbyService { get; }

    /// <summary>Whether only a primary executes it, even if it only reads.</summary>
    public bool IsPrimaryOnly { get; }

    /// <summary>
    /// Whether it holds nothing but puts and deletes, so that it reads nothing and has nothing to tell.
    /// </summary>
    public readonly bool IsPlain => Version == EntryCodec.PlainVersion;

    public CommandIdentity Identity { get; }

    /// <summary>Place of its first mutation in the write that the caller sent first; results count from it.</summary>
    public uint FirstIndex { get; }

    public int MutationCount { get; }

    /// <summary>The next mutation of a plain command; false at the end. Spans point into the entry.</summary>
    public bool TryRead(out MutationKind kind, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_left == 0)
        {
            _reader.ExpectEnd();
            kind = default;
            key = default;
            value = default;
            return false;
        }

        _left--;
        kind = (MutationKind)_reader.ReadByte();
        key = _reader.ReadBytes();
        value = kind switch
        {
            MutationKind.Put => _reader.ReadBytes(),
            MutationKind.Delete => default,
            _ => throw Unknown(kind),
        };
        return true;
    }

    /// <summary>The next mutation of a command of any version; false at the end.</summary>
    public bool TryRead(out CommandMutation mutation)
    {
        mutation = default;
        if (IsPlain)
        {
            bool any = TryRead(out MutationKind plain, out ReadOnlySpan<byte> plainKey, out ReadOnlySpan<byte> value);
            mutation.Kind = plain;
            mutation.Key = plainKey;
            mutation.Value = value;
            return any;
        }

        if (_left == 0)
        {
            _reader.ExpectEnd();
            return false;
        }

        _left--;
        var kind = (MutationKind)_reader.ReadByte();
        ReadOnlySpan<byte> key = _reader.ReadBytes();
        if (kind > MutationKind.SequenceReset)
        {
            mutation = ReadNewer(kind, key);
        }

        mutation.Kind = kind;
        mutation.Key = key;
        if (kind > MutationKind.SequenceReset)
        {
            return true;
        }

        switch (mutation.Kind)
        {
            case MutationKind.Delete:
                break;
            case MutationKind.Put or MutationKind.PutIfAbsent or MutationKind.GetAndPut:
                mutation.Value = _reader.ReadBytes();
                break;
            case MutationKind.CompareAndPut:
                mutation.ExpectedValue = ReadExpected(out ExpectationKind toPut, out ulong putRevision);
                mutation.Expected = toPut;
                mutation.ExpectedRevision = putRevision;
                mutation.Value = _reader.ReadBytes();
                break;
            case MutationKind.CompareAndDelete:
                mutation.ExpectedValue = ReadExpected(out ExpectationKind toDelete, out ulong deleteRevision);
                mutation.Expected = toDelete;
                mutation.ExpectedRevision = deleteRevision;
                break;
            case MutationKind.DeleteRange:
                mutation.End = ReadEnd(mutation.Key);
                break;
            case MutationKind.Sequence or MutationKind.SequenceReset:
                mutation.Number = ReadNumber();
                break;
            default:
                throw Unknown(mutation.Kind);
        }

        return true;
    }

    /// <summary>What follows the key of a mutation that versions from 3 know.</summary>
    private CommandMutation ReadNewer(MutationKind kind, scoped ReadOnlySpan<byte> key)
    {
        var mutation = default(CommandMutation);
        switch (kind)
        {
            case MutationKind.PutExpiring when Version >= EntryCodec.ExpiringVersion:
            case MutationKind.PutKeepingTtl when Version >= EntryCodec.KeepingVersion:
                mutation.TtlMs = _reader.ReadVarUInt64();
                mutation.Value = _reader.ReadBytes();
                break;
            case MutationKind.Add when Version >= EntryCodec.ExpiringVersion:
                mutation.Number = _reader.ReadInt64();
                mutation.TtlMs = _reader.ReadVarUInt64();
                break;
            case MutationKind.Append when Version >= EntryCodec.ExpiringVersion:
                mutation.Value = _reader.ReadBytes();
                break;
            case MutationKind.Check when Version >= EntryCodec.ExpiringVersion:
                mutation.ExpectedValue = ReadExpected(out ExpectationKind expected, out ulong revision);
                mutation.Expected = expected;
                mutation.ExpectedRevision = revision;
                break;
            case MutationKind.PutLease when Version >= EntryCodec.ExpiringVersion:
                mutation.Expected = ExpectationKind.Absent;
                mutation.TtlMs = _reader.ReadVarUInt64();
                mutation.Value = _reader.ReadBytes();
                break;
            case MutationKind.Touch when Version >= EntryCodec.ExpiringVersion:
                mutation.ExpectedValue = ReadExpected(out ExpectationKind touched, out ulong touchedRevision);
                mutation.Expected = touched;
                mutation.ExpectedRevision = touchedRevision;
                mutation.TtlMs = _reader.ReadVarUInt64();
                mutation.EndsLease = Version == EntryCodec.LongTouchVersion && mutation.TtlMs > StoredValue.LeaseMsMax;
                break;
            case MutationKind.CheckRange when Version == EntryCodec.RangeVersion:
                mutation.End = ReadEnd(key);
                break;
            case EntryCodec.Sweep when Version >= EntryCodec.ExpiringVersion:
                mutation.ExpectedRevision = _reader.ReadVarUInt64();
                break;
            case EntryCodec.EndLease when Version >= EntryCodec.ExpiringVersion:
                mutation.ExpectedRevision = _reader.ReadVarUInt64();
                mutation.LeaseEnd = _reader.ReadVarUInt64();
                break;
            default:
                throw Unknown(kind);
        }

        return mutation;
    }

    private ReadOnlySpan<byte> ReadExpected(out ExpectationKind kind, out ulong revision)
    {
        kind = (ExpectationKind)_reader.ReadByte();
        revision = 0;
        switch (kind)
        {
            case ExpectationKind.Absent:
                return default;
            case ExpectationKind.Value:
                return _reader.ReadBytes();
            case ExpectationKind.Revision:
                revision = _reader.ReadVarUInt64();
                return default;
            case ExpectationKind.None:
            default:
                throw new UnknownCommandException($"expectation kind {(byte)kind} is not known to this version");
        }
    }

    private ReadOnlySpan<byte> ReadEnd(scoped ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> end = _reader.ReadBytes();
        return key.SequenceCompareTo(end) < 0
            ? end
            : throw new MalformedDataException("a range ends before it begins");
    }

    private long ReadNumber()
    {
        ulong number = _reader.ReadVarUInt64();
        return number <= long.MaxValue
            ? (long)number
            : throw new MalformedDataException($"a sequence cannot go to {number}");
    }

    private static UnknownCommandException Unknown(MutationKind kind) =>
        new($"mutation kind {(byte)kind} is not known to this version");
}
