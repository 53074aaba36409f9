// Owns where one snapshot that is sent stands. Messages may be lost, doubled and overtake each other, and the receiver
// may begin a new life: so sending goes back whenever the receiver names a gap, and only then (Silence law).
// Invariant: Received <= Next <= Bytes.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine.Files;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Snapshots;

internal enum SendPhase : byte
{
    /// <summary>Asks whether the receiver would take one: files are not made to be refused.</summary>
    Asking = 0,

    Making = 1,

    Sending = 2,
}

internal sealed class OutgoingSnapshot(SnapshotSend wish, ulong id, ByteWindow window, Instant now) : IDisposable
{
    private readonly List<IFile> _files = [];
    private readonly Queue<(long End, int Bytes, Instant SentAt)> _inFlight = new();
    private SnapshotManifest? _manifest;

    /// <summary>Gaps that chunks of an earlier round have met are already being filled.</summary>
    private uint _round = 1;

    public SnapshotSend Wish { get; } = wish;

    /// <summary>Fresh over all lives of this store: names the snapshot on the wire, and its files here.</summary>
    public ulong Id { get; } = id;

    public SendPhase Phase { get; set; }

    public SnapshotMaker? Maker { get; set; }

    public SnapshotContent? Content { get; private set; }

    /// <summary>Whether the log is kept for it only as long as there is room.</summary>
    public bool YieldsLog { get; set; }

    public long Next { get; private set; }

    public long Received { get; private set; }

    /// <summary>When the receiver last took something, or said that it has all.</summary>
    public Instant NewsAt { get; private set; } = now;

    /// <summary>When the receiver last took something: one that has all may take for ever to install it.</summary>
    public Instant MovedAt { get; private set; } = now;

    /// <summary>When to ask, unless there is news before.</summary>
    public Instant AskAt { get; set; } = now;

    /// <summary>The receiver refused: nothing is sent before.</summary>
    public Instant NotBefore { get; private set; }

    /// <summary>Is shared by the snapshots that go to one store.</summary>
    public ByteWindow Window => window;

    /// <summary>Until the receiver has taken the first chunk, it may still reject the manifest.</summary>
    public bool IsAccepted => Received > 0;

    /// <summary>Each snapshot may have one chunk in flight, so that none waits for another.</summary>
    public bool HasRoom => _inFlight.Count == 0 || (window.HasRoom && IsAccepted);

    public bool HasAllSent => Next == Content!.Bytes;

    /// <summary>Whether the receiver has all of it, and only has to install it.</summary>
    public bool HasArrived => Received == Content?.Bytes;

    public void BeginSending(SnapshotContent content, uint tableFormat, SnapshotFiles files, Instant at)
    {
        Maker?.Dispose();
        Maker = null;
        Content = content;
        Phase = SendPhase.Sending;
        NewsAt = at;
        MovedAt = at;
        _manifest = new SnapshotManifest
        {
            Region = content.Descriptor.ToMessage(),
            Index = content.Index.Value,
            Term = content.Term.Value,
            TableFormat = tableFormat,
        };
        foreach (SnapshotPart part in content.Parts)
        {
            _files.Add(files.Open(content.Number, part.Kind));
            _manifest.Files.Add(new SnapshotFile { Kind = part.Kind, Size = (ulong)part.Bytes, Crc = part.Crc });
        }
    }

    /// <summary>A chunk without data: how far are you?</summary>
    public SnapshotChunk Question() => new()
    {
        RegionId = Wish.Region.Id.Value,
        FromPeer = Wish.Region.Self.Value,
        ToPeer = Wish.To.Id.Value,
        SnapshotId = Id,
        Offset = (ulong)Next,
        Round = _round,
    };

    /// <summary>The next bytes, at most so many; <see cref="OnSent"/> moves on behind them.</summary>
    public SnapshotChunk NextChunk(int bytesMax)
    {
        long offset = Next;
        int part = 0;
        while (offset >= Content!.Parts[part].Bytes)
        {
            offset -= Content.Parts[part++].Bytes;
        }

        byte[] data = new byte[Math.Min(bytesMax, Content.Parts[part].Bytes - offset)];
        if (_files[part].ReadAt(offset, data) != data.Length)
        {
            throw new StorageException(_files[part].Path, SyncSites.FileRead, "the file has become shorter");
        }

        SnapshotChunk chunk = Question();
        chunk.Manifest = Next == 0 ? _manifest : null;
        chunk.Data = UnsafeByteOperations.UnsafeWrap(data);
        chunk.DataCrc = Crc32C.Compute(data);
        return chunk;
    }

    public void OnSent(int bytes, Instant at)
    {
        Next += bytes;
        window.Add(bytes);
        _inFlight.Enqueue((Next, bytes, at));
    }

    public void OnAnswer(SnapshotAnswer answer, Instant at)
    {
        if (answer.Received > (ulong)Content!.Bytes)
        {
            return;
        }

        long received = (long)answer.Received;
        if (received > Received)
        {
            Advance(received, at);
        }

        if (received == Content.Bytes)
        {
            NewsAt = at;
        }
        else if (answer.GapRound == _round)
        {
            GoBack(received);
        }
    }

    /// <summary>The receiver has no room now and keeps nothing.</summary>
    public void OnRefused(Instant retryAt)
    {
        GoBack(0);
        NotBefore = retryAt;
    }

    public void Dispose()
    {
        ForgetInFlight();
        Maker?.Dispose();
        foreach (IFile file in _files)
        {
            file.Dispose();
        }
    }

    private void Advance(long received, Instant at)
    {
        Received = received;
        Next = Math.Max(Next, received);
        NewsAt = at;
        MovedAt = at;
        while (_inFlight.TryPeek(out (long End, int Bytes, Instant SentAt) chunk) && chunk.End <= received)
        {
            _inFlight.Dequeue();
            window.Complete(chunk.Bytes, at.MsSince(chunk.SentAt));
        }
    }

    private void GoBack(long offset)
    {
        ForgetInFlight();
        _round++;
        Next = offset;
        Received = offset;
    }

    private void ForgetInFlight()
    {
        window.Remove(_inFlight.Sum(static chunk => (long)chunk.Bytes));
        _inFlight.Clear();
    }
}
