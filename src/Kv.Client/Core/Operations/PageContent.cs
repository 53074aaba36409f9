namespace Kv.Client.Core;

/// <summary>What a page of a scan is asked for. A store that does not know the form responds with rows.</summary>
internal enum PageContent : byte
{
    /// <summary>Rows that each have their own bytes.</summary>
    Rows = 0,

    /// <summary>Rows that share their buffers, which is cheaper for long pages.</summary>
    PackedRows = 1,

    /// <summary>Only the number of rows.</summary>
    Count = 2,

    /// <summary>The bounds of the next pages.</summary>
    Plan = 3,
}
