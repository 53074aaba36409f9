// Owns the doubt about what another store says a snapshot holds: nothing of a manifest is used, and nothing is made on
// the disk for it, before all of it was checked here.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Snapshots;

internal static class ManifestCheck
{
    private const int PeersMax = 64;

    /// <summary>
    /// The snapshot that a first chunk announces, its files to be named by <paramref name="number"/>. Throws
    /// <see cref="MalformedDataException"/> when it cannot be one for this store.
    /// </summary>
    public static ReceivedSnapshot Read(
        StoreId from, SnapshotChunk chunk, StoreId self, TableFormat tables, long bytesMax, ulong number)
    {
        SnapshotManifest manifest = chunk.Manifest;
        if (manifest.TableFormat != (uint)tables)
        {
            throw new MalformedDataException(
                $"its tables have format {manifest.TableFormat}, this store's engine takes {(uint)tables} only");
        }

        RegionDescriptor region = ReadRegion(manifest.Region, chunk.RegionId);
        if (region.PeerOn(self) is not { } to || to.Id.Value != chunk.ToPeer)
        {
            throw new MalformedDataException($"peer {chunk.ToPeer} is not the region's peer on store {self}");
        }

        if (region.PeerOf(new PeerId(chunk.FromPeer)) is not { } sender || sender.Store != from)
        {
            throw new MalformedDataException($"peer {chunk.FromPeer} is not the region's peer on store {from}");
        }

        if (manifest.Index == 0 || manifest.Index >= long.MaxValue || manifest.Term is 0 or >= long.MaxValue)
        {
            throw new MalformedDataException($"it is at index {manifest.Index}, term {manifest.Term}");
        }

        return new ReceivedSnapshot(
            from, sender.Id, to.Id, chunk.SnapshotId,
            new SnapshotContent(
                number, region, new LogIndex(manifest.Index), new Term(manifest.Term), ReadParts(manifest, bytesMax)));
    }

    private static RegionDescriptor ReadRegion(Region? message, ulong id)
    {
        if (message is null || message.Id != id || message.Peers.Count > PeersMax)
        {
            throw new MalformedDataException($"it does not say what region {id} is");
        }

        int keyBytesMax = Limits.KeyBytesCeiling + 1;
        if (message.StartKey.Length > keyBytesMax || message.EndKey.Length > keyBytesMax)
        {
            throw new MalformedDataException("a bound of its region is longer than a key");
        }

        RegionDescriptor region = RegionDescriptor.FromMessage(message);
        ReadOnlySpan<byte> start = region.Start;
        ReadOnlySpan<byte> end = region.End;
        bool fits = region.IsSystem
            ? start.SequenceEqual(KeySpace.SystemStart) && end.SequenceEqual(KeySpace.SystemEnd)
            : start.SequenceCompareTo(KeySpace.UserStart) >= 0 && end.SequenceCompareTo(KeySpace.UserEnd) <= 0;
        if (!fits)
        {
            throw new MalformedDataException($"the range of region {id} is outside its key space");
        }

        for (int i = 0; i < region.Peers.Count; i++)
        {
            if (!Enum.IsDefined(region.Peers[i].Role)
                || region.PeerOn(region.Peers[i].Store) != region.Peers[i]
                || region.PeerOf(region.Peers[i].Id) != region.Peers[i])
            {
                throw new MalformedDataException($"region {id} has a peer or store twice, or one of an unknown role");
            }
        }

        return region;
    }

    private static SnapshotPart[] ReadParts(SnapshotManifest manifest, long bytesMax)
    {
        if (manifest.Files.Count != SnapshotContent.Kinds.Count)
        {
            throw new MalformedDataException($"it has {manifest.Files.Count} files, not {SnapshotContent.Kinds.Count}");
        }

        var parts = new SnapshotPart[manifest.Files.Count];
        long left = bytesMax;
        for (int i = 0; i < parts.Length; i++)
        {
            SnapshotFile file = manifest.Files[i];
            long max = file.Kind == SnapshotFileKind.State ? Math.Min(left, StateFile.BytesMax) : left;
            if (file.Kind != SnapshotContent.Kinds[i] || file.Size == 0 || file.Size > (ulong)max)
            {
                throw new MalformedDataException($"file {i} is of kind {file.Kind} and {file.Size} bytes");
            }

            parts[i] = new SnapshotPart(file.Kind, (long)file.Size, file.Crc);
            left -= (long)file.Size;
        }

        return parts;
    }
}
