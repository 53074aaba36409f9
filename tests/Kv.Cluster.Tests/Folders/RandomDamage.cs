// Owns what a bad disk does to the files of a folder: flipped bits and lost sectors, at places drawn from a seed. It
// hits only what a store would read again, and tells which damage still lies there.
using System.Globalization;
using Kv.Base;

namespace Kv.Cluster.Tests.Folders;

internal static class RandomDamage
{
    private const int SectorBytes = 512;

    /// <summary>Tries for each place until the store's files count as too small for so much damage.</summary>
    private const int TriesPerPlaceMax = 100;

    /// <summary>
    /// Damages as many places, each in a sector of its own, drawn from all bytes in use. Fewer when there is no room.
    /// </summary>
    public static IReadOnlyList<DamagedPlace> Apply(string folder, int places, DeterministicRandom random)
    {
        (string Path, long Bytes)[] files =
        [
            .. new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories)
                .Where(static file => IsLive(file.Name)).Select(static file => file.FullName)
                .Order(StringComparer.Ordinal).Select(static path => (path, UsedBytes(path))),
        ];
        long total = files.Sum(static file => file.Bytes);
        var hit = new Dictionary<(string Path, long Sector), DamagedPlace>();
        for (int i = 0; i < places * TriesPerPlaceMax && hit.Count < places && total > 0; i++)
        {
            long at = (long)(random.NextDouble() * total);
            int file = 0;
            while (at >= files[file].Bytes)
            {
                at -= files[file++].Bytes;
            }

            (string, long) sector = (files[file].Path, at / SectorBytes);
            if (!hit.ContainsKey(sector) && TryHit(files[file].Path, at, random) is { } place)
            {
                hit.Add(sector, place);
            }
        }

        return [.. hit.Values];
    }

    /// <summary>Null when the store has deleted or cut the file.</summary>
    internal static byte[]? TryRead(string path, long at, int count)
    {
        try
        {
            using FileStream file = Open(path);
            byte[] bytes = new byte[count];
            file.Position = at;
            return file.ReadAtLeast(bytes, count, throwOnEndOfStream: false) == count ? bytes : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    internal static void Write(string path, long at, byte[] bytes)
    {
        using FileStream file = Open(path);
        file.Position = at;
        file.Write(bytes);
    }

    /// <summary>Not reserved space, spare segments, locks, and what the engine writes for people.</summary>
    private static bool IsLive(string name) =>
        name is "CURRENT" or "IDENTITY" or "FORMAT" || name.StartsWith("MANIFEST-", StringComparison.Ordinal)
        || Path.GetExtension(name) is ".sst" or ".blob" or ".log";

    /// <summary>Up to the last byte that is not 0: segments are laid out before they are written.</summary>
    private static long UsedBytes(string path)
    {
        try
        {
            using FileStream file = Open(path);
            byte[] bytes = new byte[file.Length];
            return bytes.AsSpan(0, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false))
                .TrimEnd((byte)0).Length;
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>Null when nothing was changed: the file is gone, or the sector held what it was to hold.</summary>
    private static DamagedPlace? TryHit(string path, long at, DeterministicRandom random)
    {
        int kind = random.Next(4);
        long start = kind < 2 ? at : at / SectorBytes * SectorBytes;
        try
        {
            using FileStream file = Open(path);
            byte[] before = new byte[(int)Math.Min(kind < 2 ? 1 : SectorBytes, file.Length - start)];
            file.Position = start;
            file.ReadExactly(before);
            byte[] after = new byte[before.Length];
            if (kind < 2)
            {
                after[0] = (byte)(before[0] ^ (1 << random.Next(8)));
            }
            else if (kind == 2)
            {
                random.Fill(after);
            }

            if (before.AsSpan().SequenceEqual(after))
            {
                return null;
            }

            Write(path, start, after);
            return new DamagedPlace(path, start, before, after, kind < 2 ? "bit" : kind == 2 ? "noise" : "zeros");
        }
        catch (Exception e) when (e is IOException or ArgumentOutOfRangeException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>Not by File.Open: it would wait for the locks of the store that runs.</summary>
    private static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
}

/// <summary>One damaged place.</summary>
/// <param name="Path">Of the file.</param>
/// <param name="At">Where the changed bytes begin.</param>
/// <param name="Before">What lay there.</param>
/// <param name="Bytes">What lies there now.</param>
/// <param name="Kind">For people.</param>
internal sealed record DamagedPlace(string Path, long At, byte[] Before, byte[] Bytes, string Kind)
{
    public string FileName => System.IO.Path.GetFileName(Path);

    public bool IsOfTable => FileName.EndsWith(".sst", StringComparison.Ordinal);

    public bool IsOfEngineLog =>
        FileName.EndsWith(".log", StringComparison.Ordinal) && Path.Contains("/engine/", StringComparison.Ordinal);

    /// <summary>Whether a store that starts now would meet it.</summary>
    public bool IsThere => RandomDamage.TryRead(Path, At, Bytes.Length) is { } now && now.AsSpan().SequenceEqual(Bytes);

    /// <summary>Puts back what lay there, unless something else has taken its place.</summary>
    public void Undo()
    {
        if (IsThere)
        {
            RandomDamage.Write(Path, At, Before);
        }
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{System.IO.Path.GetFileName(System.IO.Path.GetDirectoryName(Path))}/{FileName}@{At} {Kind}");
}
