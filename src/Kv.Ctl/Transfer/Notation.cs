namespace Kv.Ctl.Transfer;

/// <summary>What the strings of a file mean where a row does not say so itself.</summary>
internal enum Notation
{
    /// <summary>To be found out, from the first string on that could mean two things.</summary>
    Unknown,

    /// <summary>Each string is itself.</summary>
    Text,

    /// <summary>kvctl's own: <c>0x…</c>, <c>b64:…</c> and <c>text:…</c> are read as on its command line.</summary>
    Kvctl,
}

/// <summary>The notations as the command line and checkpoints name them.</summary>
internal static class NotationText
{
    /// <summary>Throws <see cref="FormatException"/> for any other text.</summary>
    public static Notation Parse(string text) => text switch
    {
        "text" => Notation.Text,
        "kvctl" => Notation.Kvctl,
        _ => throw new FormatException($"'{text}' is not a notation: use text or kvctl"),
    };

    public static string Format(Notation notation) => notation switch
    {
        Notation.Text => "text",
        Notation.Kvctl => "kvctl",
        _ => throw new ArgumentOutOfRangeException(nameof(notation)),
    };
}
