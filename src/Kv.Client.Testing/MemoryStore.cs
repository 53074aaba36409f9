// Owns the fake's keys, sequences and regions, and answers requests as the store that leads them all. Every request is
// done under one lock, so that each sees all before it.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Testing;

internal sealed class MemoryStore
{
    private const ulong ClusterId = 1;
    private const ulong StoreId = 1;

    // Region 1 is the system's.
    private const ulong FirstRegionId = 2;

    private readonly Lock _lock = new();
    private readonly MemoryWrites _writes;
    private readonly MemoryHolds _holds;
    private readonly MemoryViews _views;
    private readonly List<MemoryRegion> _regions = [new MemoryRegion(FirstRegionId, default, default)];

    // Requests that wait for held keys or changes, oldest first. A test's clock may stand still meanwhile.
    private readonly List<Request> _waiting = [];
    private ulong _regionTime = 1;

    public MemoryStore(TimeProvider clock)
    {
        _writes = new MemoryWrites(clock);
        _holds = new MemoryHolds(_writes);
        _views = new MemoryViews(_writes, clock);
    }

    public bool HasPolls
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Exists(static waiting => waiting.Changes is not null);
            }
        }
    }

    private SortedList<byte[], ValueWithRevision> Rows => _writes.Rows;

    public PipelineResponse Answer(PipelineRequest message)
    {
        var answer = new PipelineResponse { ClusterId = ClusterId };
        lock (_lock)
        {
            _writes.Expire();
            foreach (Request request in message.Requests)
            {
                if (!TryAnswer(request, answer))
                {
                    _waiting.Add(request);
                }
                else if (request.Step is { Kind: StepKind.Settle })
                {
                    AnswerWaiting(answer);
                }
            }

            if (HasPolls)
            {
                AnswerPolls(answer);
            }
        }

        return answer;
    }

    /// <summary>Responds to the waiting polls, with the keys that have expired.</summary>
    public PipelineResponse EndPolls()
    {
        lock (_lock)
        {
            _waiting.ForEach(static waiting => waiting.Changes?.WaitMs = 0);
            return Answer(new PipelineRequest());
        }
    }

    public void Split(ReadOnlyMemory<byte> key)
    {
        if (key.IsEmpty)
        {
            throw new ArgumentException("a region cannot be split at the empty key", nameof(key));
        }

        lock (_lock)
        {
            int place = _regions.FindIndex(region => region.Holds(key.Span));
            MemoryRegion old = _regions[place];
            if (old.Start.Span.SequenceEqual(key.Span))
            {
                return;
            }

            ulong id = FirstRegionId + (ulong)_regions.Count;
            _regions.Insert(place + 1, new MemoryRegion(id, key.ToArray(), old.End)
            {
                Version = old.Version + 1,
                Outcomes = new SortedDictionary<ulong, WriteResult>(old.Outcomes),
            });
            old.End = _regions[place + 1].Start;
            old.Version++;
            _holds.Split(ByteString.CopyFrom(key.Span));
        }
    }

    private static RegionRoute RouteOf(MemoryRegion region)
    {
        var peer = new Peer { Id = 100 * region.Id, StoreId = StoreId };
        return new RegionRoute
        {
            LeaderPeerId = peer.Id,
            Term = 1,
            Region = new Region
            {
                Id = region.Id,
                StartKey = ByteString.CopyFrom(region.Start.Span),
                EndKey = ByteString.CopyFrom(region.End.Span),
                Epoch = new RegionEpoch { ConfVersion = 1, Version = region.Version },
                Peers = { peer },
            },
        };
    }

    private void AnswerWaiting(PipelineResponse answer) => _waiting.RemoveAll(waiting => TryAnswer(waiting, answer));

    private void AnswerPolls(PipelineResponse answer) =>
        _waiting.RemoveAll(waiting => waiting.Changes is not null && TryAnswer(waiting, answer));

    private bool TryAnswer(Request request, PipelineResponse answer)
    {
        Response response = request.Routes is null ? AnswerData(request) : new Response { Routes = Routes(request) };
        if (response.Error is { KeyHeld: not null } or { ServerIsBusy: not null } && request.Wait is not { MaxMs: 0 })
        {
            return false;
        }

        if (request.Changes is { Sync: false, WaitMs: > 0 } && response.Changes is { Changes: [] })
        {
            return false;
        }

        response.Id = request.Id;
        response.RegionTime = ++_regionTime;
        answer.Responses.Add(response);
        return true;
    }

    private RoutesResponse Routes(Request request)
    {
        var routes = new RoutesResponse { ClusterId = ClusterId, RegionTime = _regionTime };
        routes.Stores.Add(new StoreInfo
        {
            Id = StoreId,
            ClientAddress = KvFake.Address,
            PeerAddress = KvFake.Address,
            Incarnation = 1,
            Version = "fake",
        });
        ReadOnlySpan<byte> start = request.Routes.StartKey.Span;
        ReadOnlySpan<byte> end = request.Routes.EndKey.Span;
        foreach (MemoryRegion region in _regions)
        {
            bool isBefore = !region.End.IsEmpty && region.End.Span.SequenceCompareTo(start) <= 0;
            bool isBehind = !end.IsEmpty && region.Start.Span.SequenceCompareTo(end) >= 0;
            if (!request.Routes.StoresOnly && !isBefore && !isBehind)
            {
                routes.Routes.Add(RouteOf(region));
            }
        }

        return routes;
    }

    private Response AnswerData(Request request)
    {
        if (request.ViewPage is { } asked)
        {
            return _views.Read(asked);
        }

        if (request.View is { Kind: ViewStepKind.Keep or ViewStepKind.Close } word)
        {
            return new Response { View = _views.Do(word, region: null) };
        }

        MemoryRegion? region = _regions.Find(region => region.Id == request.RegionId);
        if (region is null || region.Version != request.Version)
        {
            var error = new RegionError { Message = "the region was split", EpochNotMatch = new EpochNotMatch() };
            error.EpochNotMatch.CurrentRegions.AddRange(_regions.Select(RouteOf));
            return new Response { Error = error };
        }

        if (_holds.Any && WhyHeld(request, region) is { } held)
        {
            return new Response { Error = held };
        }

        return request.CommandCase switch
        {
            Request.CommandOneofCase.View => View(request.View, region),
            Request.CommandOneofCase.Step => _holds.Do(request.Step, region),
            Request.CommandOneofCase.Get => new Response { Get = Get(request.Get.Key, request.Get.ExistsOnly) },
            Request.CommandOneofCase.MultiGet => new Response { MultiGet = MultiGet(request.MultiGet) },
            Request.CommandOneofCase.Scan => new Response { Scan = Scan(request.Scan, region) },
            Request.CommandOneofCase.Write => new Response { Write = Write(request.Write, region) },
            Request.CommandOneofCase.Changes => new Response { Changes = _writes.Watch().Read(request.Changes) },
            _ => throw Invariant.Unreachable(request.CommandCase),
        };
    }

    private RegionError? WhyHeld(Request request, MemoryRegion region) => request.CommandCase switch
    {
        Request.CommandOneofCase.Get => _holds.WhyNot([request.Get.Key], reads: true),
        Request.CommandOneofCase.MultiGet => _holds.WhyNot(request.MultiGet.Keys, reads: true),
        Request.CommandOneofCase.Scan =>
            _holds.WhyNot(request.Scan.StartKey, request.Scan.EndKey, reads: true, request.Scan.Transaction),
        Request.CommandOneofCase.Changes when request.Changes.Sync =>
            _holds.WhyNot(request.Changes.Steps[0].StartKey, request.Changes.EndKey, reads: true),
        Request.CommandOneofCase.Write when !region.Outcomes.ContainsKey(request.Write.Identity.Sequence) =>
            _holds.WhyNot(request.Write.Mutations),
        _ => null,
    };

    private Response View(ViewStep step, MemoryRegion region) => step.Kind == ViewStepKind.Open && _holds.Any
        ? new Response
        {
            Error = new RegionError
            {
                Message = "a transaction is in progress",
                ServerIsBusy = new ServerIsBusy { RetryAfterMs = 1 },
            },
        }
        : new Response { View = _views.Do(step, RouteOf(region).Region) };

    private GetResult Get(ByteString key, bool existsOnly)
    {
        bool found = Rows.TryGetValue(key.ToByteArray(), out ValueWithRevision held);
        return new GetResult
        {
            Found = found,
            Value = found && !existsOnly ? ByteString.CopyFrom(held.Value) : ByteString.Empty,
            Revision = held.Revision,
            TtlMs = _writes.TtlMsOf(key),
        };
    }

    private MultiGetResponse MultiGet(MultiGetRequest request)
    {
        var response = new MultiGetResponse();
        response.Results.AddRange(request.Keys.Select(key => Get(key, request.ExistsOnly)));
        return response;
    }

    private WriteResult Write(WriteCommand write, MemoryRegion region)
    {
        region.Forget(write.Identity.LowestUnacknowledged);
        if (!region.Outcomes.TryGetValue(write.Identity.Sequence, out WriteResult? result))
        {
            result = _writes.Execute(write, region);
            region.Outcomes.Add(write.Identity.Sequence, result);
        }

        return result.Clone();
    }

    private ScanResponse Scan(ScanRequest request, MemoryRegion region)
    {
        int bytesMax = request.BytesMax > 0 ? (int)request.BytesMax : Protocol.Limits.Default.ScanPageBytesMax;
        int first = _writes.PlaceOf(request.StartKey.Span);
        int behind = request.EndKey.IsEmpty ? Rows.Count : _writes.PlaceOf(request.EndKey.Span);
        behind = region.End.IsEmpty ? behind : Math.Min(behind, _writes.PlaceOf(region.End.Span));
        first = Math.Max(first, _writes.PlaceOf(region.Start.Span));
        var page = new ScanResponse();
        int bytes = 0;
        for (int i = 0; i < behind - first; i++)
        {
            int place = request.Reverse ? behind - 1 - i : first + i;
            byte[] key = Rows.Keys[place];
            ValueWithRevision held = Rows.Values[place];
            if (page.Rows.Count > 0 && (bytes >= bytesMax || page.Rows.Count == request.Limit))
            {
                page.More = true;
                page.NextKey = request.Reverse ? page.Rows[^1].Key : ByteString.CopyFrom(key);
                return page;
            }

            bytes += key.Length + held.Value.Length;
            page.Rows.Add(new KeyValue
            {
                Key = ByteString.CopyFrom(key),
                Value = request.KeysOnly ? ByteString.Empty : ByteString.CopyFrom(held.Value),
                Revision = held.Revision,
                TtlMs = _writes.TtlMsOf(ByteString.CopyFrom(key)),
            });
        }

        return page;
    }
}
