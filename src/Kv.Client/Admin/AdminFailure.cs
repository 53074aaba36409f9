using Kv.Rpc;

namespace Kv.Client.Admin;

/// <summary>How one store failed to answer an administration call.</summary>
/// <param name="Address">The store that was asked.</param>
/// <param name="Cause">What came back, or why nothing did.</param>
/// <param name="IsRedirect">Whether it named another store to ask.</param>
internal sealed record AdminFailure(string Address, RpcException Cause, bool IsRedirect)
{
    /// <summary>Whether it did not answer at all.</summary>
    public bool IsSilence =>
        !IsRedirect && Cause.StatusCode is (StatusCode.Unavailable or StatusCode.DeadlineExceeded);

    /// <summary>Whether the request never left, since no connection came about.</summary>
    public bool IsUnsent => Cause.InnerException is HttpRequestException
    {
        HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError,
    };

    /// <summary>Whether the store answered that it does not know now whom to ask, and has begun nothing.</summary>
    public bool IsUnknown => Cause.StatusCode == StatusCode.Unavailable
        && Cause.Trailers.GetText(AdminCalls.LeaderAddressTrailer) is { Length: 0 };

    /// <summary>Whether the store cannot check the caller's credentials now. No leader is missing then.</summary>
    public bool IsUnadmitted => IsUnknown && Cause.Trailers.GetText("kv-error") is not null;

    /// <summary>Whether the store has surely begun nothing.</summary>
    public bool IsNotTaken => IsRedirect || IsUnknown || IsUnsent;

    /// <summary>Whether the same call may soon be answered: nobody has refused it.</summary>
    public bool IsPassing => IsNotTaken
        || Cause.StatusCode == StatusCode.DeadlineExceeded
        || Cause is { StatusCode: StatusCode.Unavailable, InnerException: not null };

    public string Describe() =>
        Cause.Detail.StartsWith(Address, StringComparison.Ordinal) ? Cause.Detail : $"{Address}: {Cause.Detail}";
}
