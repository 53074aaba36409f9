// Owns a steady load whose writers notice how long each of them had to wait: one key per writer, one write at a time,
// and a rest after each, so that the machine has time to spare and a pause is the cluster's own.
using System.Globalization;
using System.Text;
using Kv.Client;

namespace Kv.Cluster.Tests.Pauses;

internal sealed class PauseLoad
{
    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(5);

    private readonly KvClient _client;
    private readonly Writer[] _writers;
    private long _written;
    private long _failed;

    /// <param name="client">What the writers share, as the requests of one program do.</param>
    /// <param name="regions">Regions that are cut evenly by the first byte of keys.</param>
    /// <param name="writersPerRegion">Writers with a key in each of them.</param>
    public PauseLoad(KvClient client, int regions, int writersPerRegion)
    {
        _client = client;
        _writers =
        [
            .. Enumerable.Range(0, regions * writersPerRegion).Select(i => new Writer(
                [
                    (byte)((i % regions * 256 / regions) + 1),
                    .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"pause{i}")),
                ])),
        ];
    }

    public long Written => Interlocked.Read(ref _written);

    /// <summary>Writes that ended with an error: none may.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    /// <summary>The longest time since <see cref="Begin"/> that any writer went without an answer, in ms.</summary>
    public long LongestMs => LongestMsOf(static _ => true);

    /// <summary>The same of the writers whose key <paramref name="counts"/>.</summary>
    public long LongestMsOf(Func<byte[], bool> counts) =>
        _writers.Where(writer => counts(writer.Key)).Max(static writer => writer.LongestMs);

    /// <summary>Forgets the pauses up to now.</summary>
    public void Begin()
    {
        foreach (Writer writer in _writers)
        {
            writer.Begin();
        }
    }

    /// <summary>Waits until every writer has completed a write that began after this call.</summary>
    public Task WaitForAllWritersAsync()
    {
        long[] before = [.. _writers.Select(static writer => writer.Answers)];
        return Wait.UntilAsync(() => _writers.Zip(before).All(static one => one.First.Answers >= one.Second + 2));
    }

    /// <summary>Writes until cancelled.</summary>
    public Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(_writers.Select(writer => Task.Run(() => WriteAsync(writer, stop), CancellationToken.None)));

    private async Task WriteAsync(Writer writer, CancellationToken stop)
    {
        byte[] value = new byte[100];
        while (!stop.IsCancellationRequested)
        {
            writer.OnAsked();
            try
            {
                await _client.PutAsync(writer.Key, value, CancellationToken.None);
                Interlocked.Increment(ref _written);
            }
            catch (KvException)
            {
                Interlocked.Increment(ref _failed);
            }

            writer.OnAnswered();
            await Task.Delay(Rest, CancellationToken.None);
        }
    }

    /// <summary>One writer; its numbers are read by the test while it writes.</summary>
    private sealed class Writer(byte[] key)
    {
        private readonly Lock _lock = new();
        private long _askedAt;
        private long _longestMs;

        public byte[] Key => key;

        public long Answers { get; private set; }

        /// <summary>A write that still waits counts with what it has waited so far.</summary>
        public long LongestMs
        {
            get
            {
                lock (_lock)
                {
                    return Math.Max(_longestMs, _askedAt == 0 ? 0 : Environment.TickCount64 - _askedAt);
                }
            }
        }

        public void Begin()
        {
            lock (_lock)
            {
                _longestMs = 0;
            }
        }

        public void OnAsked()
        {
            lock (_lock)
            {
                _askedAt = Environment.TickCount64;
            }
        }

        public void OnAnswered()
        {
            lock (_lock)
            {
                _longestMs = Math.Max(_longestMs, Environment.TickCount64 - _askedAt);
                _askedAt = 0;
                Answers++;
            }
        }
    }
}
