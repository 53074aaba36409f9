using System.Net;
using Kv.Client.Hosting;

namespace Kv.Client.Tests;

public sealed class SeedAliasesTests
{
    [Theory]
    [InlineData("10.0.0.1:7400", true)]
    [InlineData("10.0.0.1:7400 10.0.0.2:7400", true)]
    [InlineData("10.0.0.1:7400 [fd00::1]:7400", true)]
    [InlineData("10.0.0.1:7400 10.9.0.1:7400", false)]
    [InlineData("10.0.0.1:7500", false)]
    [InlineData("[fd00::1]:7400", false)]
    [InlineData("", false)]
    public void Name_IsAnAlias_OnlyIfItLeadsToNoOtherMachine(string addresses, bool isAlias)
    {
        HashSet<IPEndPoint> stores = [IPEndPoint.Parse("10.0.0.1:7400"), IPEndPoint.Parse("10.0.0.2:7400")];
        IPEndPoint[] seed = [.. addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPEndPoint.Parse)];

        Assert.Equal(isAlias, SeedAliases.LeadsOnlyTo(stores, seed));
    }
}
