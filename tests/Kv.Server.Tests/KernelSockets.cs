using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Server.Tests;

/// <summary>Asks Linux about connections that product code has opened in this process.</summary>
internal static partial class KernelSockets
{
    private const int Tcp = 6;
    private const int NotSentLowWater = 25;

    /// <summary>TCP_NOTSENT_LOWAT of each connection to the port; 0 = no limit.</summary>
    public static IEnumerable<int> UnsentLimitsTo(int port)
    {
        foreach (string path in Directory.GetFileSystemEntries("/proc/self/fd"))
        {
            int descriptor = int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);
            byte[] address = new byte[128];
            int addressLength = address.Length;
            int limitLength = sizeof(int);
            if (GetPeerName(descriptor, address, ref addressLength) == 0
                && BinaryPrimitives.ReadUInt16BigEndian(address.AsSpan(2)) == port
                && GetOption(descriptor, Tcp, NotSentLowWater, out int limit, ref limitLength) == 0)
            {
                yield return limit;
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "getpeername")]
    private static partial int GetPeerName(int descriptor, Span<byte> address, ref int length);

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetOption(int descriptor, int level, int name, out int value, ref int length);
}
