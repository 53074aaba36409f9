using System.Globalization;

namespace Kv.Harness;

/// <summary>The environment variables by which scripts scale and seed tests.</summary>
internal static class TestVariables
{
    private const string SeedVariable = "KV_TEST_SEED";
    private const ulong FixedSeed = 20_261_122;

    /// <summary>The seed of a random test: <c>KV_TEST_SEED</c>, or a fixed one. It is written to the output.</summary>
    public static ulong Seed()
    {
        ulong seed = Parse<ulong>(SeedVariable) ?? FixedSeed;
        TestContext.Current.TestOutputHelper?.WriteLine($"{SeedVariable}={seed}");
        return seed;
    }

    /// <summary>
    /// The seeds of a test that runs many: only <c>KV_TEST_SEED</c> if that is set, otherwise <c>KV_TEST_SEEDS</c> or
    /// <paramref name="count"/> consecutive ones.
    /// </summary>
    public static ulong[] Seeds(ulong first, int count) => Parse<ulong>(SeedVariable) is { } one
        ? [one]
        : [.. Enumerable.Range(0, Number("KV_TEST_SEEDS", count)).Select(i => first + (ulong)i)];

    public static int Number(string name, int otherwise) => Parse<int>(name) ?? otherwise;

    private static T? Parse<T>(string name)
        where T : struct, IParsable<T> =>
        Environment.GetEnvironmentVariable(name) is not { Length: > 0 } text ? null
        : T.TryParse(text, CultureInfo.InvariantCulture, out T value) ? value
        : throw new FormatException($"{name} must be a whole number, not '{text}'");
}
