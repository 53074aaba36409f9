using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Admission;

/// <summary>Request headers that are more than a small part of <see cref="PortCall.CallBytes"/>.</summary>
internal static class LargeHeaders
{
    /// <summary>The memory of the headers; 0 = they are not large.</summary>
    public static long BytesOf(IHeaderDictionary headers)
    {
        long bytes = 0;
        foreach ((string name, StringValues values) in headers)
        {
            foreach (string? value in values)
            {
                bytes += sizeof(char) * (name.Length + (value?.Length ?? 0));
            }
        }

        return bytes > PortCall.CallBytes / 4 ? bytes : 0;
    }

    /// <summary>
    /// Kestrel keeps the objects of ended calls for later ones, with the values of standard headers even after Clear.
    /// </summary>
    public static void Release(IHeaderDictionary headers)
    {
        foreach (string name in headers.Keys.ToArray())
        {
            headers.Remove(name);
        }
    }
}
