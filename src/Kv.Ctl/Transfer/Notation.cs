namespace Kv.Ctl.Transfer;

/// <summary>What the strings of a file mean where a row does not say so itself.</summary>
internal enum Notation
{
    /// <summary>Not given: the import stops at a string that could mean two things.</summary>
    Unknown,

    /// <summary>Each string is itself.</summary>
    Text,

    /// <summary>kvctl's own: <c>0x…</c>, <c>b64:…</c> and <c>text:…</c> are read as on its command line.</summary>
    Kvctl,
}
