using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Peers;

/// <summary>Reads of one region that need a ReadIndex round, by how far they have come.</summary>
internal sealed class ReadRounds
{
    /// <summary>Reads that wait for their round to be started.</summary>
    public List<ReadRequest> Waiting { get; } = [];

    /// <summary>Reads whose round is on its way, by the round's fresh id.</summary>
    public Dictionary<ulong, AskedRound> Asked { get; } = [];

    /// <summary>Reads that wait until apply has reached their index; a time of null = no round was asked.</summary>
    public List<(LogIndex Index, Instant? AskedAt, List<ReadRequest> Reads)> Indexed { get; } = [];

    public bool Any => Waiting.Count + Asked.Count + Indexed.Count > 0;

    /// <summary>Answers all of them with the error.</summary>
    public void Fail(RegionError error)
    {
        Fail(Waiting, error);
        foreach (AskedRound round in Asked.Values)
        {
            Fail(round.Reads, error);
        }

        foreach ((_, _, List<ReadRequest> reads) in Indexed)
        {
            Fail(reads, error);
        }

        Waiting.Clear();
        Asked.Clear();
        Indexed.Clear();
    }

    private static void Fail(List<ReadRequest> reads, RegionError error)
    {
        foreach (ReadRequest read in reads)
        {
            read.Fail(error);
        }
    }
}

internal sealed record AskedRound(Instant AskedAt, List<ReadRequest> Reads);
