// Owns a sample of the keys in blob files, about one per MiB, since RocksDB's size of a key range leaves them out.
// A key's hash decides whether it is sampled, so all its versions are, and it counts once.
// The format: a file header of 30 bytes, then records in key order. Each has a header of 32 bytes that begins with the
// lengths of key and value, then both. A footer of 32 bytes ends the file.
// Invariant: only estimates depend on it, so what cannot be read is skipped.
using System.Buffers.Binary;
using Kv.Base;

namespace Kv.Engine.RocksDb;

/// <summary>A key that stands for so many bytes of blob files.</summary>
internal readonly record struct BlobSample(byte[] Key, long Bytes);

internal sealed class BlobSamples(string folder)
{
    private const int FileHeaderBytes = 30;
    private const int RecordHeaderBytes = 32;
    private const int KeyBytesMax = 16 * 1024;
    private const long BytesPerSample = 1 << 20;

    /// <summary>Longer keys are sampled less often, so that their samples take no more memory.</summary>
    private const int ShortKeyBytes = 128;

    private const int FilesPerRefreshMax = 64;

    // Replaced by the tuner's thread, read by any. Oldest first.
    private volatile SampledFile[] _files = [];

    /// <summary>Reads the files that are new or have grown. False = more of them are left.</summary>
    public bool Refresh()
    {
        Dictionary<(string, long), SampledFile> known = _files.ToDictionary(static file => (file.Name, file.Length));
        var files = new List<SampledFile>();
        int newCount = 0;
        foreach (FileInfo file in new DirectoryInfo(folder).EnumerateFiles("*.blob").Where(static file => file.Exists))
        {
            if (known.TryGetValue((file.Name, file.Length), out SampledFile? same))
            {
                files.Add(same);
            }
            else if (++newCount <= FilesPerRefreshMax)
            {
                files.Add(new SampledFile(file.Name, file.Length, Read(file)));
            }
        }

        _files = [.. files.OrderBy(static file => file.Name.Length).ThenBy(static f => f.Name, StringComparer.Ordinal)];
        return newCount <= FilesPerRefreshMax;
    }

    /// <summary>In key order, each key with its newest size. Deleted keys are among them.</summary>
    public List<BlobSample> Between(byte[] start, byte[] end)
    {
        var found = new SortedDictionary<byte[], BlobSample>(KeyOrder.Instance);
        var byKey = Comparer<BlobSample>.Create(static (a, b) => KeyOrder.Instance.Compare(a.Key, b.Key));
        foreach (List<BlobSample> samples in _files.Select(static file => file.Samples))
        {
            int first = samples.BinarySearch(new BlobSample(start, 0), byKey);
            first = first < 0 ? ~first : first;
            for (int i = first; i < samples.Count && samples[i].Key.SequenceCompareTo(end) < 0; i++)
            {
                found[samples[i].Key] = samples[i];
            }
        }

        return [.. found.Values];
    }

    private static List<BlobSample> Read(FileInfo file)
    {
        var samples = new List<BlobSample>();
        try
        {
            // The stream's buffer of one page serves several records of small values.
            using FileStream stream = file.Open(FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] header = new byte[RecordHeaderBytes];
            stream.Position = FileHeaderBytes;
            while (stream.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) == header.Length)
            {
                ulong keyBytes = BinaryPrimitives.ReadUInt64LittleEndian(header);
                ulong valueBytes = BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(sizeof(ulong)));
                if (keyBytes is 0 or > KeyBytesMax || valueBytes > (ulong)file.Length)
                {
                    break;
                }

                byte[] key = new byte[keyBytes];
                stream.ReadExactly(key);
                long bytes = header.Length + key.Length + (long)valueBytes;
                long weight = Math.Max(bytes, BytesPerSample * (1 + (key.Length / ShortKeyBytes)));
                if (new DeterministicRandom(Crc32C.Compute(key)).Chance((double)bytes / weight))
                {
                    samples.Add(new BlobSample(key, weight));
                }

                stream.Position += (long)valueBytes;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It was deleted meanwhile, or reads of its values report the failure.
        }

        return samples;
    }

    private sealed record SampledFile(string Name, long Length, List<BlobSample> Samples);
}
