using Kv.Base;

namespace Kv.Ctl.Text;

/// <summary>Sizes on the command line.</summary>
internal static class SizeText
{
    /// <exception cref="FormatException">It is no size from 1 byte to 8 EiB.</exception>
    public static long Parse(string text) => UnitText.Bytes(text) is > 0 and long bytes
        ? bytes
        : throw new FormatException($"'{text}' is no size from 1 byte to 8 EiB, such as 500MiB, 1.5GiB or 2TB");
}
