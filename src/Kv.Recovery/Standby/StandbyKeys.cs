using System.Text;
using Google.Protobuf;
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>The keys in which a standby keeps all state of its services. They are not copied or exported.</summary>
internal static class StandbyKeys
{
    public const string Prefix = ReservedKeys.StandbyPrefix;
    public const string Role = Prefix + "role";
    public const string Sent = Prefix + "sent";
    public const string Applied = Prefix + "applied";
    public const string Raise = Prefix + "raise";
    public const string SendFence = Prefix + "fence/send";
    public const string ApplyFence = Prefix + "fence/apply";
    public const string Steps = Prefix + "steps/";

    private static readonly KeyInterval Own = KeyInterval.Of("kvctl/standby/"u8, "kvctl/standby0"u8);

    public static bool IsOwn(ReadOnlySpan<byte> key) => ReservedKeys.IsStandby(key);

    /// <summary>The parts of a range that are the users'.</summary>
    public static IEnumerable<KvRange> Outside(KeyInterval range) =>
        new KeyInterval[] { new(ByteString.Empty, Own.Start), new(Own.End, ByteString.Empty) }
            .Select(range.And)
            .Where(static part => !part.IsEmpty)
            .Select(static part => new KvRange(part.Start.Memory, part.End.Memory));

    /// <summary>The prefix of a step. With the id, the steps of an earlier init are never taken for these.</summary>
    public static string Step(string id, long number) => $"{Steps}{id}/{number:x16}/";

    public static KvRange StepRange(string id, long first, long last) => new(Step(id, first), Step(id, last + 1));

    public static string Chunk(string id, long number, long index) => $"{Step(id, number)}{index:x12}";

    public static string Header(string id, long number) => $"{Step(id, number)}header";

    /// <summary>A null value deletes the key.</summary>
    public static KvViewRow Row(string key, byte[]? value) => new()
    {
        Key = Encoding.UTF8.GetBytes(key),
        Value = value is null ? default(ReadOnlyMemory<byte>?) : value,
    };
}
