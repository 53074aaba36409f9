using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class DemotionGrantTests
{
    private const ulong Standby = 7;

    [Theory]
    [InlineData("backup", "secret", Standby, true)]
    [InlineData("monitor", "secret", Standby, false)]
    [InlineData("backup", "guess", Standby, false)]
    [InlineData("backup", "secret", 8, false)]
    public void Grant_NeedsItsTokenAndTheRoleBackup(string role, string token, ulong standby, bool isValid)
    {
        var holder =
            new AccessUser { Name = DemotionGrants.UserOf(Standby), Tokens = { Tokens.Of(Tokens.Hash("secret")) } };
        var caller = new Identity(new Policy(new AccessPolicy { Users = { holder } }), new() { Roles = { role } });
        var request = new Request { WriteMode = new(), Grant = new() { StandbyId = standby, Token = token } };

        Assert.Equal(isValid, DemotionGrants.IsValid(request, caller, unixMs: 0));
        request.Write = new WriteCommand();
        Assert.False(DemotionGrants.IsValid(request, caller, unixMs: 0));
    }

    [Theory]
    [InlineData(WriteModeKind.Writable, 0, WriteModeKind.Demoted, Standby, 3, true)]
    [InlineData(WriteModeKind.Demoted, Standby, WriteModeKind.Writable, 0, 3, true)]
    [InlineData(WriteModeKind.Maintenance, 0, WriteModeKind.Maintenance, 0, 3, true)]
    [InlineData(WriteModeKind.Writable, 0, WriteModeKind.Demoted, Standby, 1UL << 32, false)]
    [InlineData(WriteModeKind.Writable, 0, WriteModeKind.Demoted, 8, 3, false)]
    [InlineData(WriteModeKind.Writable, 0, WriteModeKind.Maintenance, 0, 3, false)]
    [InlineData(WriteModeKind.Maintenance, 0, WriteModeKind.Writable, 0, 3, false)]
    [InlineData(WriteModeKind.Demoted, 8, WriteModeKind.Writable, 0, 3, false)]
    [InlineData(WriteModeKind.Standby, Standby, WriteModeKind.Writable, 0, 3, false)]
    public void Grant_CoversOnlyItsOwnDemotionAndTheWayBack(
        WriteModeKind from, ulong fromPrimary, WriteModeKind to, ulong toPrimary, ulong epoch, bool isAllowed) =>
        Assert.Equal(isAllowed, DemotionGrants.Allows(
            new DemotionGrant { StandbyId = Standby },
            new WriteMode { Epoch = 2, Kind = from, PrimaryClusterId = fromPrimary },
            new WriteMode { Epoch = epoch, Kind = to, PrimaryClusterId = toPrimary }));
}
