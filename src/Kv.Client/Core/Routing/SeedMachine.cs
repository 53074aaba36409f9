using System.Globalization;

namespace Kv.Client.Core;

/// <summary>
/// One of the machines that a seed's name stands for. Each is asked like a seed of its own, under the seed's name, so
/// that certificates are checked against that name.
/// </summary>
/// <param name="Address">The seed, as host:port.</param>
/// <param name="Index">From 0. The first machine is written as the seed itself.</param>
internal readonly record struct SeedMachine(string Address, int Index)
{
    /// <summary>Further addresses of a name are not asked.</summary>
    public const int CountMax = 16;

    private const string Mark = " at its address ";

    /// <summary>Reads the text of <see cref="ToString"/>, and any plain address.</summary>
    public static SeedMachine Parse(string text) =>
        text.Split(Mark) is [string address, string number]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int place) && place > 1
            ? new SeedMachine(address, place - 1)
            : new SeedMachine(text, 0);

    public override string ToString() =>
        Index == 0 ? Address : string.Create(CultureInfo.InvariantCulture, $"{Address}{Mark}{Index + 1}");
}
