// Owns the prefetch hints of the loops. No result depends on them.
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Kv.Store;

/// <summary>
/// Objects that are made together lie together, also after a collection. Fetching them as one stretch of memory is
/// cheaper than waiting for each in turn. This is only a hint to the processor, so a wrong address does no harm.
/// </summary>
internal static class CacheLines
{
    private const int LineBytes = 64;

    public static unsafe void Prefetch(object around, int bytesBefore, int bytesAfter)
    {
        if (!Sse.IsSupported)
        {
            return;
        }

        byte* address = (byte*)Unsafe.As<object, nint>(ref around);
        for (int offset = -bytesBefore; offset < bytesAfter; offset += LineBytes)
        {
            Sse.Prefetch1(address + offset);
        }
    }
}
