using Kv.Protocol;

namespace Kv.Client.Core;

/// <summary>The limits of what a transaction scans. More is an error, never a shorter result. Null = fine.</summary>
internal static class ScanLimits
{
    public const int RowsMax = 10_000;

    /// <summary>A single row may be larger, so that any value can be scanned.</summary>
    public const int BytesMax = 4 * 1024 * 1024;

    public static KvInvalidRequestException? Check(int rangeCount, int rowCount, long bytes)
    {
        string? exceeded = rangeCount > Limits.TransactionRangesMax ? $"{Limits.TransactionRangesMax} ranges"
            : rowCount > RowsMax ? $"{RowsMax} rows"
            : bytes > BytesMax && rowCount != 1 ? $"{BytesMax} key and value bytes"
            : null;
        return exceeded is null ? null : new KvInvalidRequestException(
            "transaction", $"transaction: it scans more than the limit of {exceeded}; scan less in one transaction");
    }
}
