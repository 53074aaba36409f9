using System.Globalization;
using Kv.Protocol.V1;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>If-Match and If-None-Match (RFC 9110, 13.1). A key's entity tag is its revision; 0 = absent.</summary>
internal sealed class Preconditions(IHeaderDictionary headers)
{
    // An empty list matches nothing. So an empty If-Match fails, and an empty If-None-Match is no condition.
    private readonly string? _match = headers.IfMatch;
    private readonly string? _noneMatch = (string?)headers.IfNoneMatch is { Length: > 0 } tags ? tags : null;

    public bool Exist => _match is not null || _noneMatch is not null;

    /// <summary>The same condition as a write can state it; null = it cannot.</summary>
    public Expectation? Expectation => (_match, _noneMatch) switch
    {
        (null, "*") => ExpectationOf(0),
        ({ } tag, null) when RevisionOf(tag) is > 0 and var revision => ExpectationOf(revision),
        _ => null,
    };

    public static Expectation ExpectationOf(ulong revision) =>
        revision == 0 ? new Expectation { Absent = true } : new Expectation { Revision = revision };

    public bool IfMatchHolds(ulong revision) => _match is null || Lists(_match, revision);

    public bool IfNoneMatchHolds(ulong revision) => _noneMatch is null || !Lists(_noneMatch, revision);

    public override string ToString() => $"{_match}\n{_noneMatch}";

    /// <summary>0 = not a revision. A proxy that compresses responses marks their tags as weak.</summary>
    private static ulong RevisionOf(string tag) => ulong.TryParse(
        tag.AsSpan(tag.StartsWith("W/", StringComparison.Ordinal) ? 2 : 0).Trim('"'), CultureInfo.InvariantCulture,
        out ulong revision) ? revision : 0;

    private static bool Lists(string tags, ulong revision) => revision > 0
        && tags.Split(',', StringSplitOptions.TrimEntries).Any(tag => tag == "*" || RevisionOf(tag) == revision);
}
