namespace Kv.Ctl.Transfer;

/// <summary>What a double quote at the start of a CSV field means.</summary>
internal enum CsvQuotes
{
    /// <summary>Not given: as in <see cref="Csv"/>, but the import stops where the quote could be data too.</summary>
    Unknown,

    /// <summary>It encloses the field, as in RFC 4180.</summary>
    Csv,

    /// <summary>It is data, and each line is a row.</summary>
    None,
}
