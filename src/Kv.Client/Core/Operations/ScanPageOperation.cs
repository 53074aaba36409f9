using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Reads one page of a range inside one region. When it completes, what is left of the range is [<see cref="Start"/>,
/// <see cref="End"/>), unless <see cref="Finished"/>; the next page goes on with that and with fresh routes, so that it
/// does not matter what regions do in between.
/// </summary>
internal sealed class ScanPageOperation : RegionOperation
{
    // With every key at most this long, these bytes make a key above all others that can be asked for.
    private const int KeyBytesCeiling = Limits.KeyBytesCeiling;

    private RegionCall? _call;
    private ByteString _pageStart = ByteString.Empty;
    private ByteString _pageEnd = ByteString.Empty;
    private IReadOnlyList<KeyValue>? _rows;
    private ScanRows? _packed;

    /// <summary>
    /// The first key that may be returned; empty = the first there is. After completion: where the rest begins.
    /// </summary>
    public required ReadOnlyMemory<byte> Start { get; set; }

    /// <summary>Keys from here on are not returned; empty = no end. After completion: where the rest ends.</summary>
    public required ReadOnlyMemory<byte> End { get; set; }

    /// <summary>From the greatest key down.</summary>
    public bool Reverse { get; init; }

    /// <summary>Most rows; 0 = as many as the page's bytes take.</summary>
    public uint Limit { get; init; }

    /// <summary>Leave values out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>How the page is made safe.</summary>
    public KvReadMode Mode { get; init; }

    /// <summary>What the store is asked for.</summary>
    public PageContent Content { get; init; }

    /// <summary>
    /// The page, in scan order. Valid once completed without error; may be empty though more follows.
    /// </summary>
    public IReadOnlyList<KeyValue> Rows => _rows ??= [.. Packed.Select(static row => row.ToMessage())];

    /// <inheritdoc cref="Rows"/>
    public ScanRows Packed => _packed ??= ScanRows.Pack(_rows ?? []);

    /// <summary>Of the rows that were read, counted or planned.</summary>
    public int RowCount { get; private set; }

    /// <summary>Of the keys that the store has counted.</summary>
    public uint CountedBytes { get; private set; }

    /// <summary>Whether the range is done.</summary>
    public bool Finished { get; private set; }

    /// <summary>Of the page; 0 = the store's limit.</summary>
    internal uint BytesMax { get; init; }

    /// <summary>Where the range leaves the region of the page, in scan order. Valid once completed.</summary>
    internal ByteString RegionBound => Reverse ? _pageStart : _pageEnd;

    /// <summary>See <see cref="ScanOptions.Delimiter"/>.</summary>
    internal ReadOnlyMemory<byte> Delimiter { get; init; }

    /// <summary>The length of the prefix, after which the delimiter counts.</summary>
    internal uint PrefixBytes { get; init; }

    /// <summary>The memory of a routed call that is reserved before the first attempt; 0 = none.</summary>
    internal uint ExpectedBytes { get; init; }

    /// <summary>
    /// Makes a forward scan end with the first region that it is routed to, and gets that end as soon as it is known.
    /// </summary>
    internal TaskCompletionSource<ReadOnlyMemory<byte>>? RegionEnd { get; init; }

    internal IReadOnlyList<PageBound> PageBounds { get; private set; } = [];

    internal override string Kind => "scan";

    internal override string Name => Content == PageContent.Count ? "count" : Kind;

    internal override bool KeepsResults => Content != PageContent.Count;

    internal override bool AcceptsLateResults => true;

    internal override bool IsWrite => false;

    internal override SiteChange AfterSiteChange => SiteChange.Moves;

    internal override KvInvalidRequestException? Check(Limits limits) =>
        Delimiter.Length > KeyBytesCeiling || (Reverse && !Delimiter.IsEmpty)
            ? new KvInvalidRequestException(
                "delimiter", $"delimiter: it needs a forward scan, and has at most {KeyBytesCeiling} bytes")
            : RequestChecks.Range(Start, End, limits);

    internal override void Begin(ClientPump pump)
    {
        if (!End.IsEmpty && Start.Span.SequenceCompareTo(End.Span) >= 0)
        {
            Finished = true;
            pump.Finish(this, error: null);
            return;
        }

        _call = new RegionCall(pump, this, Start.Length + End.Length) { UnreservedBytes = ExpectedBytes };
        _call.Dispatch();
    }

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) =>
        Reverse ? cache.FindBelow(End.Span) : cache.Find(Start.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => Reverse ? GreatestKeyBelow(End.Span) : Start;

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        bool regionStartsLater = region.Start.Span.SequenceCompareTo(Start.Span) > 0;
        _pageStart = ByteString.CopyFrom(regionStartsLater ? region.Start.Span : Start.Span);
        bool regionEndsFirst = !region.End.IsEmpty && (End.IsEmpty || region.End.Span.SequenceCompareTo(End.Span) < 0);
        _pageEnd = ByteString.CopyFrom(regionEndsFirst ? region.End.Span : End.Span);
        if (RegionEnd is { Task.IsCompleted: false })
        {
            End = _pageEnd.Memory;
            RegionEnd.SetResult(End);
        }
    }

    internal override void Fill(RegionCall call, Request request) => request.Scan = new ScanRequest
    {
        StartKey = _pageStart,
        EndKey = _pageEnd,
        Reverse = Reverse,
        Limit = Limit,
        BytesMax = BytesMax,
        KeysOnly = KeysOnly || Content == PageContent.Count,
        PacksRows = Content == PageContent.PackedRows && Delimiter.IsEmpty,
        CountsRows = Content == PageContent.Count,
        PlansPages = Content == PageContent.Plan,
        PlanLimit = Content == PageContent.Plan ? Limit : 0,
        PlansKeys = Content == PageContent.Plan && KeysOnly,
        Delimiter = UnsafeByteOperations.UnsafeWrap(Delimiter),
        PrefixBytes = Delimiter.IsEmpty ? 0 : PrefixBytes,
        Mode = ReadModes.ToMessage(Mode),
    };

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Scan is not { RegionError: null } page)
        {
            return false;
        }

        ByteString bound = RegionBound;
        bool more = page.More && page.NextKey != bound;
        if (more && !LiesInPage(page.NextKey))
        {
            pump.Finish(this, new KvException(
                $"scan: the store's page continues at {KeyText.Of(page.NextKey.Span)}, outside the requested range"));
            return true;
        }

        (_rows, _packed) = page.PackedRows.Count > 0 ? (null, ScanRows.Of(page)) : (page.Rows, default(ScanRows));
        (RowCount, CountedBytes) = (page.Rows.Count + (int)page.Count, page.CountedBytes);
        PageBounds = page.PageBounds;
        Finished = !more && bound.Span.SequenceEqual(Reverse ? Start.Span : End.Span);
        MoveTo(more ? page.NextKey.Memory : bound.Memory);
        if (!Delimiter.IsEmpty)
        {
            FoldLevels();
        }

        pump.Finish(this, error: null);
        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) => DescribeEnd(
        $"{Name} of [{KeyText.Of(Start.Span)}, {KeyText.Of(End.Span)}){(Reverse ? " in reverse" : "")} {what}",
        cause,
        _call!);

    internal override void DetachCalls() => _call?.Detach();

    /// <summary>
    /// The greatest key below <paramref name="end"/> that is no longer than keys can be; empty end = of all keys.
    /// </summary>
    internal static byte[] GreatestKeyBelow(ReadOnlySpan<byte> end)
    {
        if (end.Length > KeyBytesCeiling)
        {
            return end[..KeyBytesCeiling].ToArray();
        }

        if (!end.IsEmpty && end[^1] == 0)
        {
            return end[..^1].ToArray();
        }

        byte[] key = new byte[KeyBytesCeiling];
        key.AsSpan().Fill(0xFF);
        end.CopyTo(key);
        if (!end.IsEmpty)
        {
            key[end.Length - 1]--;
        }

        return key;
    }

    /// <summary>A level may go on in the next page or region, so the rest of the range begins after it.</summary>
    private void FoldLevels()
    {
        _rows = [.. Rows.Select(Fold).DistinctBy(static row => row.Key)];
        RowCount = _rows.Count;
        if (!Finished && Rows is [.., { Revision: 0 } level] && Start.Span.StartsWith(level.Key.Span))
        {
            Start = KeyOrder.PrefixEnd(level.Key.Span);
            Finished = Start.IsEmpty || (!End.IsEmpty && Start.Span.SequenceCompareTo(End.Span) >= 0);
        }

        KeyValue Fold(KeyValue row) => ScanLevels.Of(row.Key.Span, PrefixBytes, Delimiter.Span) is [_, ..] level
            ? new KeyValue { Key = ByteString.CopyFrom(level) }
            : row;
    }

    private void MoveTo(ReadOnlyMemory<byte> key)
    {
        if (Reverse)
        {
            End = key;
        }
        else
        {
            Start = key;
        }
    }

    private bool LiesInPage(ByteString nextKey)
    {
        bool aboveStart = nextKey.Span.SequenceCompareTo(_pageStart.Span) > 0;
        bool belowEnd = _pageEnd.IsEmpty || nextKey.Span.SequenceCompareTo(_pageEnd.Span) < 0;
        return aboveStart && belowEnd;
    }
}
