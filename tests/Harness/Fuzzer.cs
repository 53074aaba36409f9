using System.Diagnostics;
using System.Text;

namespace Kv.Harness;

/// <summary>
/// Feeds a parser with valid inputs that are mutated at random. It runs a fixed number of them, or for
/// <c>KV_TEST_FUZZ_SECONDS</c>; only then does it bound the time and the memory of each.
/// </summary>
internal static class Fuzzer
{
    private const long AllocatedBytesMax = 128 << 20;

    private static readonly string[] Fragments =
    [
        "\"", "\\", "\\ud800", "{", "}", "[", "]", ",", ":", " ", "\t", "\n", "\r", "\0", "0x", "b64:", "text:",
        "null", "-1", "1e999", "9223372036854775807", "99999999999999999999", "0001-01-01T00:00:00+14:00", "-----",
        "\ufeff", "%", "%00", "%ff", "&", "=", "?", "/",
    ];

    public static Task RunAsync(byte[][] samples, Action<byte[]> parse) => RunAsync(samples, count: 1_000, input =>
    {
        parse(input);
        return Task.CompletedTask;
    });

    /// <param name="samples">Valid inputs.</param>
    /// <param name="count">The inputs of a short run.</param>
    /// <param name="parse">Fails unless the input gives a result or a clear error.</param>
    /// <param name="parts">So many runs share the time of one test.</param>
    public static async Task RunAsync(byte[][] samples, int count, Func<byte[], Task> parse, int parts = 1)
    {
        var random = new Random((int)TestVariables.Seed());
        TimeSpan time = TimeSpan.FromSeconds(TestVariables.Number("KV_TEST_FUZZ_SECONDS", 0)) / parts;
        byte[] input = [];
        long done = 0;
        TestScope.Current.OnFailure("the input", () => Convert.ToHexString(input));
        for (var watch = Stopwatch.StartNew(); done < count || watch.Elapsed < time; done++)
        {
            input = Enumerable.Range(0, random.Next(1, 5))
                .Aggregate(samples[random.Next(samples.Length)], (bytes, _) => Mutate(bytes, random));
            long allocated = GC.GetTotalAllocatedBytes();
            TimeSpan start = watch.Elapsed;

            await parse(input);

            if (time > TimeSpan.Zero)
            {
                Assert.InRange(GC.GetTotalAllocatedBytes() - allocated, 0, AllocatedBytesMax);
                Assert.InRange((watch.Elapsed - start).TotalSeconds, 0, 10);
            }
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{done} inputs");
    }

    private static byte[] Mutate(byte[] input, Random random)
    {
        int start = random.Next(input.Length + 1);
        int end = Math.Min(input.Length, start + random.Next(random.Next(5) > 0 ? 3 : input.Length + 1));
        byte[] inserted = random.Next(5) switch
        {
            0 => [],
            1 => Encoding.UTF8.GetBytes(Fragments[random.Next(Fragments.Length)]),
            2 => [.. Enumerable.Repeat(input[start..end].Take(8), random.Next(300)).SelectMany(static part => part)],
            _ => [.. input[start..end].Select(_ => (byte)(random.Next(3) == 0 ? 255 : random.Next(256)))],
        };
        return [.. input.AsSpan(..start), .. inserted, .. input.AsSpan(end..)];
    }
}
