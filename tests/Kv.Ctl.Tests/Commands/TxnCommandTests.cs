using Kv.Client;
using Kv.Ctl.Tests.Fakes;

namespace Kv.Ctl.Tests.Commands;

public sealed class TxnCommandTests : IDisposable
{
    private readonly CtlRun _ctl = new();
    private readonly string _file = Path.GetTempFileName();

    private IKvClient Client => _ctl.Data.Transactions.Client;

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task Txn_DoesAllLinesTogether_OrNone()
    {
        _ctl.Data.Transactions.Split("m");
        await Client.PutAsync("apple", "red", TestContext.Current.CancellationToken);
        CtlResult done = await RunAsync(
            "# a transfer", "value apple red", "absent pear", "", "put pear  green and ripe", "add n -5", "append n 0",
            "delete apple");
        CtlResult refused = await RunAsync("absent pear", "put plum blue");

        Assert.Equal(("changed\t4\n", 0), (done.Output, done.ExitCode));
        Assert.Equal("green and ripe", await Client.GetTextAsync("pear", TestContext.Current.CancellationToken));
        Assert.Equal("-50", await Client.GetTextAsync("n", TestContext.Current.CancellationToken));
        refused.FailedWith(5, "key pear is not as expected", "nothing was changed");
        Assert.False(await Client.ExistsAsync("plum", TestContext.Current.CancellationToken));
        Assert.False(await Client.ExistsAsync("apple", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Txn_Range_HasNoKeysBesidesTheExpectedOnes()
    {
        _ctl.Data.Transactions.Split("m");
        await Client.PutAsync("apple", "red", TestContext.Current.CancellationToken);

        CtlResult done = await RunAsync("put pear green", "range 0x 0x", "value apple red");
        CtlResult refused = await RunAsync("value apple red", "put pear ripe", "range a z");

        Assert.Equal(("changed\t1\n", 0), (done.Output, done.ExitCode));
        refused.FailedWith(5, "has the key pear", "nothing was changed");
    }

    [Theory]
    [InlineData("set a b", "line 2: 'set' is not known")]
    [InlineData("put a", "'put' needs a key and a value")]
    [InlineData("delete a b", "'delete' needs a key and nothing else")]
    [InlineData("range a b c", "'range' needs a start key and an end key")]
    [InlineData("add a b", "'b' is not a 64-bit integer")]
    public async Task Txn_ThatMakesNoSense_NamesTheLine(string line, string why) =>
        (await RunAsync("put x 1", line)).FailedWith(2, why);

    private async Task<CtlResult> RunAsync(params string[] lines)
    {
        await File.WriteAllLinesAsync(_file, lines, TestContext.Current.CancellationToken);
        return await _ctl.RunAsync("txn", _file);
    }
}
