// Owns the memory of one request from its admission to its response (Memory law). Only the request's present owner
// uses it; after the response the sink may reuse it.
using System.Diagnostics.CodeAnalysis;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

/// <param name="shares">The store's.</param>
/// <param name="isPaid">The caller is a routed call of this store, which has reserved the memory itself.</param>
[SuppressMessage("Design", "CA1001", Justification = "End releases the reservation, and the next request reuses it.")]
public sealed class RequestMemory(Shares shares, bool isPaid = false)
{
    /// <summary>A growing page reserves ahead by a quarter, and at most by this.</summary>
    private const int AheadBytesMax = 64 * 1024;

    private readonly Reservation _reservation = new(shares.Memory, shares.Store);
    private long _requestBytes;
    private long _responseBytes;
    private long _responseBytesMax;

    public Tenant Tenant => _reservation.Tenant;

    /// <inheritdoc cref="Request.RoutedFor"/>
    public string RoutedFor { get; set; } = "";

    public bool IsUrgent => _reservation.IsUrgent;

    /// <summary>Why the response did not fit; null = it has.</summary>
    public RegionError? Rejection { get; private set; }

    /// <summary>Reserves the request. Null = it fits.</summary>
    /// <param name="tenant">Whose share it uses.</param>
    /// <param name="request">Decoded.</param>
    /// <param name="isReserved">Its message has reserved the memory, and releases it now.</param>
    public RegionError? Begin(Tenant tenant, Request request, bool isReserved = false)
    {
        _reservation.MoveTo(tenant);
        _reservation.IsUrgent = request.Get is null && MessageCost.IsRenewal(request);
        _requestBytes = MessageCost.Of(request);
        _responseBytes = MessageCost.SmallResponseBytes;
        _responseBytesMax = request.ResponseBytesMax == 0 ? long.MaxValue : request.ResponseBytesMax;
        if (isPaid)
        {
            return null;
        }

        if (isReserved)
        {
            _reservation.Set(_requestBytes);
            return null;
        }

        bool fits = !Buggify.At("store.memory.full") && _reservation.TryGrowTo(_requestBytes);
        return fits ? null : _reservation.Reject();
    }

    /// <summary>Reserves a response before it is built. False = see <see cref="Rejection"/>.</summary>
    /// <param name="bytes">Of the whole response so far.</param>
    /// <param name="moreBytes">What a page may still gain.</param>
    public bool TryFit(long bytes, long moreBytes = 0)
    {
        if (Rejection is not null)
        {
            return false;
        }

        if (bytes <= _responseBytes)
        {
            return true;
        }

        if (bytes > _responseBytesMax)
        {
            Rejection = Errors.ResponseTooLarge(bytes + Math.Max(0, moreBytes));
            return false;
        }

        long ahead = Math.Clamp(moreBytes, 0, Math.Min(bytes / 4, AheadBytesMax));
        if (!isPaid && !_reservation.TryGrowTo(_requestBytes + ((bytes + ahead) * MessageCost.ResponseCopies)))
        {
            Rejection = _reservation.Reject();
            return false;
        }

        _responseBytes = Math.Min(bytes + ahead, _responseBytesMax);
        return true;
    }

    /// <summary>Reserves a page of rows, which ends with the row that reaches its bound.</summary>
    /// <param name="bytes">Of the keys and values, with the next row.</param>
    /// <param name="rowCount">The rows before that one.</param>
    /// <param name="bytesMax">The page's bound.</param>
    /// <param name="rowsMax">Its other bound. Further rows are expected to be as large as those so far.</param>
    public bool TryFitPage(long bytes, int rowCount, long bytesMax, int rowsMax = int.MaxValue)
    {
        long pageBytes = bytes + ((long)rowCount * MessageCost.ResponseItemBytes);
        if (pageBytes <= _responseBytes)
        {
            return Rejection is null;
        }

        long rowBytes = Math.Max(1, bytes / (rowCount + 1));
        long furtherRows = Math.Min(rowsMax - rowCount - 1, (bytesMax - bytes + rowBytes - 1) / rowBytes);
        return TryFit(pageBytes, furtherRows * (rowBytes + MessageCost.ResponseItemBytes));
    }

    /// <summary>
    /// Releases the request's memory, and returns the response to send. A response to a read that was built without a
    /// reservation, as by placement or by another store, is replaced if it does not fit.
    /// </summary>
    public Response End(Response response)
    {
        if (_requestBytes > 0 && IsUnreservedRead(response) && !TryFit(MessageCost.SizeOf(response)))
        {
            response = new Response { Id = response.Id, RegionTime = response.RegionTime, Error = Rejection };
        }

        _reservation.Set(0);
        _requestBytes = 0;
        Rejection = null;
        return response;
    }

    private bool IsUnreservedRead(Response response) => _responseBytes == MessageCost.SmallResponseBytes
        && response.ResultCase is Response.ResultOneofCase.Get or Response.ResultOneofCase.MultiGet
            or Response.ResultOneofCase.Scan or Response.ResultOneofCase.Routes;
}
