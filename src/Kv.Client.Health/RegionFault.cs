namespace Kv.Client.Health;

[Flags]
internal enum RegionFault
{
    None = 0,
    NoQuorum = 1,
    NoLeader = 2,
    QuorumBehind = 4,
    QuorumFull = 8,
    PeersMissing = 16,
}
