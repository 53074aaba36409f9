namespace Kv.Placement.Tests.Oracle;

/// <summary>Placement has to reach a good state where one is possible. Elsewhere it may.</summary>
internal enum OracleVerdict
{
    /// <summary>
    /// The regions fit with space to spare on each store: two of the largest regions, since whole replicas need more
    /// than divided ones, and a tenth, since placement takes small differences for errors of its estimates.
    /// </summary>
    Possible,

    /// <summary>Divided replicas would fit if stores were filled to the last byte.</summary>
    Tight,

    /// <summary>They would fit only if some stores stayed full, and held a minority of each of their regions.</summary>
    Overfull,

    Impossible,
}
