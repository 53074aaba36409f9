using System.Globalization;
using Kv.Client;

namespace Kv.Orleans;

/// <summary>The ETag of grain state or of a reminder is the revision of its key.</summary>
internal static class ETags
{
    public static string Of(ulong revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>Null = the ETag is from another provider, and matches nothing.</summary>
    public static KvExpectation? Expect(string? eTag)
    {
        bool isRevision = ulong.TryParse(eTag, NumberStyles.None, CultureInfo.InvariantCulture, out ulong revision);
        return isRevision && revision > 0 ? KvExpectation.Revision(revision) : null;
    }
}
