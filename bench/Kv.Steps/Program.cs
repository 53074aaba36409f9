// Writes the archive of a made-up cluster, for the benchmarks that need hours of steps.
using System.Globalization;
using Kv.Steps;

if (args is not [var folder, _, _, _, _])
{
    await Console.Error.WriteLineAsync("usage: Kv.Steps DIRECTORY STEPS CHANGES_PER_STEP KEYS VALUE_BYTES");
    return 2;
}

int[] numbers = [.. args.Skip(1).Select(static text => int.Parse(text, CultureInfo.InvariantCulture))];
DateTimeOffset start = DateTimeOffset.FromUnixTimeSeconds(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds())
    .AddSeconds(-numbers[0] - 60);
new MadeUpSteps(folder, start, changesPerStep: numbers[1], keyCount: numbers[2], valueBytes: numbers[3])
    .Write(stepCount: numbers[0]);
return 0;
