using Google.Protobuf;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <summary>A page of a scan over any regions. One that is not the last has at least one row.</summary>
/// <param name="Rows">In scan order.</param>
/// <param name="Next">Where the next page begins, or in reverse ends; null = the range has ended.</param>
internal sealed record RoutedPage(ScanRows Rows, ByteString? Next)
{
    public static readonly RoutedPage Empty = new(ScanRows.Empty, Next: null);

    public ScanResponse ToMessage()
    {
        var message = new ScanResponse { More = Next is not null, NextKey = Next ?? ByteString.Empty };
        message.Rows.Capacity = Rows.Count;
        foreach (ScanRow row in Rows)
        {
            message.Rows.Add(row.ToMessage());
        }

        return message;
    }
}
