using FakeItEasy;
using Moq;
using NSubstitute;

#pragma warning disable CA2012 // These libraries describe a call by making it.

namespace Kv.Client.Extensions.Tests;

/// <summary>A mock names a method of the interface, and sees text, arrays and the shorter forms alike.</summary>
public sealed class MockTests
{
    [Fact]
    public async Task Moq_SetsUpAndVerifiesCalls()
    {
        var mock = new Mock<IKvClient>();
        mock.Setup(kv => kv.GetTextAsync(It.IsAny<KvBytes>(), null, default)).ReturnsAsync("red");

        Assert.Equal("red", await UseAsync(mock.Object));

        mock.Verify(kv => kv.PutAsync("k", "v", null, It.IsAny<CancellationToken>()), Moq.Times.Exactly(2));
        mock.Verify(kv => kv.DeleteRangeAsync(new KvRange("a", "b"), default));
    }

    [Fact]
    public async Task NSubstitute_SetsUpAndVerifiesCalls()
    {
        IKvClient kv = Substitute.For<IKvClient>();
        kv.GetTextAsync(Arg.Any<KvBytes>()).Returns("red");

        Assert.Equal("red", await UseAsync(kv));

        await kv.Received(2).PutAsync("k", "v", null, Arg.Any<CancellationToken>());
        await kv.Received().DeleteRangeAsync(Arg.Any<KvRange>());
    }

    [Fact]
    public async Task FakeItEasy_SetsUpAndVerifiesCalls()
    {
        IKvClient kv = A.Fake<IKvClient>();
        A.CallTo(() => kv.GetTextAsync(A<KvBytes>._, null, default)).Returns("red");

        Assert.Equal("red", await UseAsync(kv));

        A.CallTo(() => kv.PutAsync("k", "v", null, A<CancellationToken>._)).MustHaveHappenedTwiceExactly();
    }

    private static async Task<string?> UseAsync(IKvClient kv)
    {
        await kv.PutAsync("k", "v");
        await kv.PutAsync("k"u8.ToArray(), "v"u8.ToArray(), CancellationToken.None);
        await kv.DeleteRangeAsync("a", "b");
        return await kv.GetTextAsync("k");
    }
}
