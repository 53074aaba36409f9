using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class QuorumTests
{
    /// <summary>A letter per peer: voter, learner, incoming, demoting or outgoing. A capital one counts.</summary>
    [Theory]
    [InlineData("V", true)]
    [InlineData("Vv", false)]
    [InlineData("VVv", true)]
    [InlineData("VvvLL", false)]
    [InlineData("VVvll", true)]
    [InlineData("VVvv", false)]
    [InlineData("VVio", true)]
    [InlineData("VvIO", true)]
    [InlineData("VvIo", false)]
    [InlineData("VviD", false)]
    [InlineData("VIIoo", false)]
    public void Quorum_IsAMajorityOfEachMembership(string peers, bool expected)
    {
        static PeerRole RoleOf(char letter) => char.ToLowerInvariant(letter) switch
        {
            'v' => PeerRole.Voter,
            'l' => PeerRole.Learner,
            'i' => PeerRole.IncomingVoter,
            'd' => PeerRole.DemotingVoter,
            _ => PeerRole.LeavingVoter,
        };

        Assert.Equal(expected, Quorum.IsMet(peers.ToCharArray(), RoleOf, char.IsUpper));
    }
}
