using System.Runtime.CompilerServices;

namespace Kv.Client.Core;

/// <summary>
/// A null array converts to empty memory, which is an empty value or an open bound. So methods that take such memory
/// have an overload for arrays. Those overloads are generic, so that the literal <c>default</c> still means empty
/// memory; only <see cref="byte"/> meets their constraint.
/// </summary>
internal static class ArrayBytes
{
    public static ReadOnlyMemory<byte> Of<TByte>(
        TByte[]? array, [CallerArgumentExpression(nameof(array))] string? argument = null)
        where TByte : unmanaged, IEquatable<byte>
    {
        ArgumentNullException.ThrowIfNull(array, argument);
        return (byte[])(object)array;
    }

    public static ReadOnlyMemory<byte> OfBound<TByte>(TByte[]? array)
        where TByte : unmanaged, IEquatable<byte> => array is null ? NullBound.Memory : Of(array);
}
