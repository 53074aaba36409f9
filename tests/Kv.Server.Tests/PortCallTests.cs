using Kv.Server.Admission;
using Kv.Server.Ports;
using Kv.Store.Sharing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Tests;

public sealed class PortCallTests
{
    [Theory]
    [InlineData(100, false, true)]
    [InlineData(30_000, false, false)]
    [InlineData(30_000, true, true)]
    public async Task OnlyTheRoomOfSmallRequestsIsLeft_ACallCountsWithItsHeaders(
        int headerLength, bool isUrgent, bool isAdmitted)
    {
        var admission = CallAdmission.WithDefaults();
        FairPool memory = admission.Shares.Memory;
        memory.Take(new Tenant("others", isUser: true), FairShare.CapacityOf(memory.Limit));
        await using var socket = new DefaultConnectionContext();
        var http = new DefaultHttpContext();
        http.Features.Set(new PortConnection(socket, TimeProvider.System));
        http.Request.Headers.Baggage = new string('b', headerLength);
        using var call = new PortCall(admission, http);

        Assert.Equal(isAdmitted, call.Begin(PortCall.CallBytes, isUrgent) is null);
    }
}
