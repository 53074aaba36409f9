using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>The keys in which kvctl keeps the state of a restore and of a standby.</summary>
public static class ReservedKeys
{
    public const string Restore = "kvctl/restore";

    public const string StandbyPrefix = "kvctl/standby/";

    public static bool IsRestore(ReadOnlySpan<byte> key) => key.SequenceEqual("kvctl/restore"u8);

    public static bool IsStandby(ReadOnlySpan<byte> key) => key.StartsWith("kvctl/standby/"u8);

    public static bool Contain(ReadOnlySpan<byte> key) => IsRestore(key) || IsStandby(key);

    /// <summary>Whether the mutation stores something under such a key. Any caller may read and delete them.</summary>
    public static bool AreWrittenBy(Mutation mutation) => Contain(mutation.Key.Span)
        && MutationKinds.Find(mutation.Kind) is { Deletes: false, Right: AccessRight.Write };
}
