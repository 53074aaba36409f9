using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Base;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

public sealed class ReadAheadTests
{
    private const int RowCount = 2_000;
    private const int RowsPerPage = 10;

    private readonly ManualClock _clock = new();
    private readonly List<TaskCompletionSource> _inFlight = [];
    private int _roundTrips;
    private int _mostInFlight;

    /// <summary>Bounds may be outdated, or missing.</summary>
    [Theory]
    [InlineData(RowsPerPage, 20)]
    [InlineData(3, 40)]
    [InlineData(25, 201)]
    [InlineData(0, 201)]
    public async Task Range_WithAnyBounds_GivesEachRowOnceAndInOrder(int rowsPerBound, int roundTripsMax)
    {
        Assert.Equal(Enumerable.Range(0, RowCount), await ReadAsync(rowsPerBound, roundTripMs: 50));
        Assert.InRange(_roundTrips, 1, roundTripsMax);
        Assert.InRange(_mostInFlight, 1, 66);
    }

    [Fact]
    public async Task NearStore_IsReadPageByPage()
    {
        await ReadAsync(RowsPerPage, roundTripMs: 1);

        Assert.Equal((1, RowCount / RowsPerPage), (_mostInFlight, _roundTrips));
    }

    [Fact]
    public Task Page_ThatFailsAhead_FailsTheRead() =>
        Assert.ThrowsAsync<KvTimeoutException>(() => ReadAsync(RowsPerPage, roundTripMs: 50, failsAt: 500));

    private static byte[] Key(int row) => [(byte)(row >> 8), (byte)row];

    private static Page<int> Respond(PageRequest request, int rowsPerBound, int failsAt)
    {
        int start = BinaryPrimitives.ReadInt16BigEndian(request.Start.Span);
        int end = BinaryPrimitives.ReadInt16BigEndian(request.End.Span);
        if (request.PlansPages)
        {
            IEnumerable<PageBound> bounds = Enumerable.Range(1, 32)
                .Select(i => start + (i * rowsPerBound))
                .Where(row => row > start && row < end)
                .Select(static row => new PageBound { EndKey = ByteString.CopyFrom(Key(row)), Bytes = 128 * 1024 });
            return new Page<int>([start], null, [.. bounds]);
        }

        int next = start == failsAt ? throw new KvTimeoutException("no page") : Math.Min(end, start + RowsPerPage);
        ReadOnlyMemory<byte>? rest = next < end ? Key(next) : default(ReadOnlyMemory<byte>?);
        return new Page<int>([.. Enumerable.Range(start, next - start)], rest, []);
    }

    /// <summary>Without a synchronization context, a response runs the reader until it waits again.</summary>
    private Task<List<int>> ReadAsync(int rowsPerBound, int roundTripMs, int failsAt = -1) => Task.Run(() =>
    {
        async ValueTask<Page<int>> ReadPageAsync(PageRequest request)
        {
            _inFlight.Add(new TaskCompletionSource());
            await _inFlight[^1].Task;
            return Respond(request, rowsPerBound, failsAt);
        }

        Task<List<int>> reading = new ReadAhead(_clock).ReadAsync(Key(0), Key(RowCount), ReadPageAsync)
            .SelectMany(static rows => rows).ToListAsync().AsTask();
        for (; _inFlight.Count > 0; _roundTrips++)
        {
            List<TaskCompletionSource> due = [.. _inFlight];
            _inFlight.Clear();
            _mostInFlight = Math.Max(_mostInFlight, due.Count);
            _clock.AdvanceTo(Instant.FromMs(_clock.Ms + roundTripMs));
            due.ForEach(static page => page.SetResult());
        }

        return reading;
    });
}
