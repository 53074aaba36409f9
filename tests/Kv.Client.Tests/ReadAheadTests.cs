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

    private static readonly PageRequest Whole = new(Key(0), Key(RowCount));

    private readonly ManualClock _clock = new();
    private readonly List<TaskCompletionSource> _inFlight = [];
    private readonly List<int> _taken = [];
    private int _pageCount;
    private int _roundTrips;
    private int _roundTripsOfCaller;
    private int _mostInFlight;
    private bool _rejectsPlans;

    /// <summary>All requests fail after so many round trips.</summary>
    private int _outageFrom = int.MaxValue;

    /// <summary>Bounds may be outdated, or missing.</summary>
    [Theory]
    [InlineData(RowsPerPage, false, 20)]
    [InlineData(RowsPerPage, true, 20)]
    [InlineData(3, false, 40)]
    [InlineData(25, true, 201)]
    [InlineData(0, false, 201)]
    public async Task Range_WithAnyBounds_GivesEachRowOnceAndInOrder(int rowsPerBound, bool reverse, int roundTripsMax)
    {
        await ReadAsync(Whole with { Reverse = reverse }, rowsPerBound, roundTripMs: 50);

        Assert.Equal(reverse ? Enumerable.Range(0, RowCount).Reverse() : Enumerable.Range(0, RowCount), _taken);
        Assert.InRange(_roundTrips, 1, roundTripsMax);
        Assert.InRange(_mostInFlight, 1, 130);
    }

    [Fact]
    public async Task NearStore_IsReadPageByPage()
    {
        await ReadAsync(Whole, RowsPerPage, roundTripMs: 1);

        Assert.Equal((1, RowCount / RowsPerPage), (_mostInFlight, _roundTrips));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public async Task Page_ThatFailsAhead_FailsTheRead_AfterAllRowsBeforeIt(int roundTripMs)
    {
        await Assert.ThrowsAsync<KvTimeoutException>(() => ReadAsync(Whole, RowsPerPage, roundTripMs, failsAt: 500));

        Assert.Equal(Enumerable.Range(0, 500), _taken);
    }

    [Fact]
    public async Task Page_ThatHasFailedWhileItsCallerWorked_IsReadAgain()
    {
        const int FailedPage = 3 * RowsPerPage;
        int failsAt = FailedPage;

        await foreach (int[] rows in new ReadAhead(_clock).ReadAsync(
            Whole, request => ValueTask.FromResult(Respond(request, RowsPerPage, failsAt))))
        {
            _taken.AddRange(rows);
            failsAt = _taken.Count < FailedPage ? FailedPage : -1;
        }

        Assert.Equal(Enumerable.Range(0, RowCount), _taken);
        Assert.Equal((RowCount / RowsPerPage) + 1, _pageCount);
    }

    /// <summary>Whether the first request that fails is a plan or a page.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Outage_WhileTheCallerWaits_FailsTheReadAfterOneTimeout(int goodRoundTrips)
    {
        _outageFrom = goodRoundTrips;

        await Assert.ThrowsAsync<KvTimeoutException>(() => ReadAsync(Whole, RowsPerPage, roundTripMs: 50));

        Assert.Equal(goodRoundTrips + 1, _roundTripsOfCaller);
    }

    [Fact]
    public async Task Plan_ThatIsRejected_LeavesTheRangeToBeReadPageByPage()
    {
        _rejectsPlans = true;

        await ReadAsync(Whole, RowsPerPage, roundTripMs: 50);

        Assert.Equal(Enumerable.Range(0, RowCount), _taken);
    }

    [Fact]
    public async Task Range_WithALimit_IsNotReadFarBeyondIt()
    {
        await ReadAsync(Whole with { RowsMax = 100 }, RowsPerPage, roundTripMs: 50);

        Assert.Equal(Enumerable.Range(0, 100), _taken);
        Assert.InRange(_pageCount, 10, 11);
    }

    [Fact]
    public async Task Caller_ThatTakesNoFurtherPage_IsNotReadAheadBeyondTheWindow()
    {
        await ReadAsync(Whole, RowsPerPage, roundTripMs: 50, takenPagesMax: 2);

        Assert.InRange(_pageCount, 3, 12);
    }

    private static byte[] Key(int row) => [(byte)(row >> 8), (byte)row];

    private Page<int[]> Respond(PageRequest request, int rowsPerBound, int failsAt)
    {
        int start = BinaryPrimitives.ReadInt16BigEndian(request.Start.Span);
        int end = BinaryPrimitives.ReadInt16BigEndian(request.End.Span);
        byte[] BoundAfter(int count) => Key(request.Reverse ? end - count : start + count);
        ReadOnlyMemory<byte>? NextAfter(int count) =>
            count < end - start ? BoundAfter(count) : default(ReadOnlyMemory<byte>?);
        int rowsMax = (int)Math.Min(end - start, request.RowsMax);
        if (request.PlansPages && _rejectsPlans)
        {
            throw new KvException("a later row is corrupt");
        }

        if (request.PlansPages)
        {
            int planned = rowsPerBound == 0 ? rowsMax : Math.Min(rowsMax, 32 * rowsPerBound);
            IEnumerable<PageBound> bounds = Enumerable.Range(1, 32)
                .Select(page => page * rowsPerBound)
                .Where(count => count > 0 && count <= planned && count < end - start)
                .Select(count => new PageBound { EndKey = ByteString.CopyFrom(BoundAfter(count)), Bytes = 128 * 1024 });
            return new Page<int[]>([], planned, NextAfter(planned), [.. bounds]);
        }

        _pageCount++;
        int rowCount = start == failsAt ? throw new KvTimeoutException("no page") : Math.Min(rowsMax, RowsPerPage);
        int[] rows = [.. Enumerable.Range(0, rowCount).Select(row => request.Reverse ? end - 1 - row : start + row)];
        return new Page<int[]>(rows, rowCount, NextAfter(rowCount), []);
    }

    /// <summary>Without a synchronization context, a response runs the reader until it waits again.</summary>
    private Task ReadAsync(
        PageRequest range, int rowsPerBound, int roundTripMs, int failsAt = -1, int takenPagesMax = int.MaxValue) =>
        Task.Run(() => Drive(TakeAsync(range, rowsPerBound, failsAt, takenPagesMax), roundTripMs));

    private async Task TakeAsync(PageRequest range, int rowsPerBound, int failsAt, int takenPagesMax)
    {
        await foreach (int[] rows in new ReadAhead(_clock).ReadAsync(range, ReadPageAsync).Take(takenPagesMax))
        {
            _taken.AddRange(rows);
        }

        async ValueTask<Page<int[]>> ReadPageAsync(PageRequest request)
        {
            _inFlight.Add(new TaskCompletionSource());
            await _inFlight[^1].Task;
            return _roundTrips < _outageFrom
                ? Respond(request, rowsPerBound, failsAt)
                : throw new KvTimeoutException("an outage");
        }
    }

    private Task Drive(Task reading, int roundTripMs)
    {
        for (; _inFlight.Count > 0; _roundTrips++)
        {
            List<TaskCompletionSource> due = [.. _inFlight];
            _inFlight.Clear();
            _roundTripsOfCaller += reading.IsCompleted ? 0 : 1;
            _mostInFlight = Math.Max(_mostInFlight, due.Count);
            _clock.AdvanceTo(Instant.FromMs(_clock.Ms + roundTripMs));
            due.ForEach(static page => page.SetResult());
        }

        return reading;
    }
}
