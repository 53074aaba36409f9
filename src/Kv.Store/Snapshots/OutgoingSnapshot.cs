// Owns where one snapshot that is sent stands. Messages may be lost, doubled and overtake each other, and the receiver
// may begin a new life: so what it said last is where sending goes on whenever there was no progress for a while.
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

internal sealed class OutgoingSnapshot(SnapshotSend wish, ulong id, Instant now) : IDisposable
{
    private readonly List<IFile> _files = [];
    private SnapshotManifest? _manifest;

    // What the receiver said last, be it less than before.
    private long _answered;

    /// <summary>What had been sent when a gap was last noticed. Answers below it may still be about that gap.</summary>
    private long _resentUpTo;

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

    /// <summary>When to ask, or to send again, unless there is news before.</summary>
    public Instant AskAt { get; set; } = now;

    /// <summary>The receiver refused: nothing is sent before.</summary>
    public Instant NotBefore { get; private set; }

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

    public void OnSent(int bytes) => Next += bytes;

    public void OnReceived(long received, Instant at)
    {
        if (received < 0 || received > Content!.Bytes)
        {
            return;
        }

        // Only a chunk that did not fit is answered without progress. The rest is sent again at once.
        if (received == Received && received < Next && received >= _resentUpTo)
        {
            _resentUpTo = Next;
            Next = received;
        }

        _answered = received;
        if (received > Received)
        {
            MovedAt = at;
        }

        if (received > Received || received == Content.Bytes)
        {
            Received = Math.Max(Received, received);
            Next = Math.Max(Next, Received);
            NewsAt = at;
        }
    }

    /// <summary>No progress for a while: goes on from where the receiver last said it stands.</summary>
    public void GoBack()
    {
        Next = _answered;
        Received = _answered;
    }

    /// <summary>The receiver has no room now and keeps nothing.</summary>
    public void OnRefused(Instant retryAt)
    {
        _answered = 0;
        GoBack();
        NotBefore = retryAt;
    }

    public void Dispose()
    {
        Maker?.Dispose();
        foreach (IFile file in _files)
        {
            file.Dispose();
        }
    }
}
