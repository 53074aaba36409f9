// Opens views for callers: all regions at one moment, or each at a moment of its own.
using System.Security.Cryptography;

namespace Kv.Client.Core;

internal static class ViewOpener
{
    /// <summary>Regions that are opened side by side when each has a moment of its own.</summary>
    private const int OpeningsMax = 16;

    public const int PauseMsMax = 10_000;
    public const int AgeSecondsMax = 7 * 24 * 3_600;

    /// <summary>All parts of a view are of one site.</summary>
    public static async Task<KvView> OpenAsync(
        KvClient client, KvRange range, KvViewOptions options, CancellationToken cancellationToken)
    {
        while (true)
        {
            ClientPump site = client.Pump;
            try
            {
                KvView view = await OpenHereAsync(client, range, options, cancellationToken).ConfigureAwait(false);
                if (client.Pump == site)
                {
                    return view;
                }

                await view.DisposeAsync().ConfigureAwait(false);
            }
            catch (KvUnavailableException cause) when (cause.IsSiteChange)
            {
                // It is opened at the new site.
            }
        }
    }

    private static async Task<KvView> OpenHereAsync(
        KvClient client, KvRange range, KvViewOptions options, CancellationToken cancellationToken)
    {
        int pauseMs = Checked(options.PauseMax.TotalMilliseconds, PauseMsMax, nameof(options.PauseMax));
        int ageSeconds = Checked(options.AgeMax.TotalSeconds, AgeSecondsMax, nameof(options.AgeMax));
        var opening = new OpenViewOperation
        {
            Start = range.Start.Memory,
            End = range.End.Memory,
            PauseMs = pauseMs,
            AgeSeconds = ageSeconds,
            OnPause = options.OnPause,
            Standby = options.Standby,
        };
        if (!options.PerRegion)
        {
            await client.RunAsync(opening, cancellationToken).ConfigureAwait(false);
            return new KvView(client, range, opening.Parts);
        }

        return new KvView(
            client, range,
            await OpenEachAsync(client, range, pauseMs, ageSeconds, cancellationToken).ConfigureAwait(false));
    }

    private static int Checked(double value, int most, string name) => value >= 1 && value <= most
        ? (int)value
        : throw new ArgumentOutOfRangeException(name, value, $"{name} must be from 1 to {most}");

    /// <summary>
    /// Each region by itself, some side by side. Even if their bounds have changed since the lookup, each key is in
    /// one part.
    /// </summary>
    private static async Task<IReadOnlyList<ViewPart>> OpenEachAsync(
        KvClient client, KvRange range, int pauseMs, int ageSeconds, CancellationToken cancellationToken)
    {
        IReadOnlyList<byte[]> bounds =
            await RegionBounds.FindAsync(client, range, cancellationToken).ConfigureAwait(false);
        KvBytes[] cuts = [range.Start, .. bounds.Select(static bound => (KvBytes)bound), range.End];
        KvRange[] ranges = [.. cuts.Zip(cuts.Skip(1), static (start, end) => new KvRange(start, end))];
        ulong viewId = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        var parts = new List<ViewPart>[ranges.Length];
        int next = -1;
        await Task.WhenAll(Enumerable.Range(0, Math.Min(OpeningsMax, ranges.Length)).Select(async _ =>
        {
            for (int i = Interlocked.Increment(ref next); i < ranges.Length; i = Interlocked.Increment(ref next))
            {
                parts[i] = await OpenPartsAsync(client, ranges[i], viewId, pauseMs, ageSeconds, cancellationToken)
                    .ConfigureAwait(false);
            }
        })).ConfigureAwait(false);
        return [.. parts.SelectMany(static one => one)];
    }

    /// <summary>Region after region.</summary>
    private static async Task<List<ViewPart>> OpenPartsAsync(
        KvClient client, KvRange range, ulong viewId, int pauseMs, int ageSeconds, CancellationToken cancellationToken)
    {
        List<ViewPart> parts = [];
        ReadOnlyMemory<byte> start = range.Start.Memory;
        do
        {
            var opening = new OpenViewOperation
            {
                Start = start,
                End = range.End.Memory,
                OneRegion = true,
                ViewId = viewId,
                PauseMs = pauseMs,
                AgeSeconds = ageSeconds,
            };
            await client.RunAsync(opening, cancellationToken).ConfigureAwait(false);
            parts.AddRange(opening.Parts);
            start = parts[^1].End;
        }
        while (!start.Span.SequenceEqual(range.End.Span));

        return parts;
    }
}
