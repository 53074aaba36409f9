using FakeItEasy;
using Moq;
using NSubstitute;

#pragma warning disable CA2012 // These libraries describe a call by making it.

namespace Kv.Client.Extensions.Tests.Released;

/// <summary>Users' unit tests name a call with arrays or with memory, whichever the tested code passes.</summary>
public sealed class MockTests
{
    private static readonly byte[] Key = [1];
    private static readonly byte[] Value = [2];

    [Fact]
    public async Task Moq_SetsUpAndVerifiesCallsWithArrays()
    {
        var mock = new Mock<IKvClient>();
        mock.Setup(kv => kv.AppendAsync(Key, Value, default)).ReturnsAsync(7);

        Assert.Equal(7, await WriteAsync(mock.Object));

        mock.Verify(kv => kv.PutAsync(Key, Value, It.IsAny<CancellationToken>()), Moq.Times.Exactly(2));
        mock.Verify(kv => kv.PutIfAbsentAsync(Key, Value, default));
        mock.Verify(kv => kv.CompareAndPutAsync(Key, KvExpectation.Absent, Value, default));
        mock.Verify(kv => kv.GetAndPutAsync(Key, Value, default));
        mock.Verify(kv => kv.DeleteRangeAsync(Key.AsMemory(), It.IsAny<ReadOnlyMemory<byte>>(), default));
    }

    [Fact]
    public async Task Moq_OverridesADecorator()
    {
        var mock = new Mock<DelegatingKvClient>(Mock.Of<IKvClient>());
        mock.Setup(kv => kv.AppendAsync(Key, Value, default)).ReturnsAsync(7);

        Assert.Equal(7, await WriteAsync(mock.Object));

        mock.Verify(kv => kv.DeleteRangeAsync(Key, Value, default));
    }

    [Fact]
    public async Task NSubstitute_SetsUpAndVerifiesCallsWithArrays()
    {
        IKvClient kv = Substitute.For<IKvClient>();
        kv.AppendAsync(Key, Value).Returns(7);

        Assert.Equal(7, await WriteAsync(kv));

        await kv.Received(2).PutAsync(Key, Value, Arg.Any<CancellationToken>());
        await kv.Received().DeleteRangeAsync(Key, Value);
    }

    [Fact]
    public async Task FakeItEasy_SetsUpAndVerifiesCallsWithArrays()
    {
        IKvClient kv = A.Fake<IKvClient>();
        A.CallTo(() => kv.AppendAsync(Key, Value, default)).Returns(7);

        Assert.Equal(7, await WriteAsync(kv));

        A.CallTo(() => kv.PutAsync(Key, Value, A<CancellationToken>._)).MustHaveHappenedTwiceExactly();
    }

    private static async Task<long> WriteAsync(IKvClient kv)
    {
        await kv.PutAsync(Key, Value);
        await kv.PutAsync(Key, Value.AsMemory());
        await kv.PutIfAbsentAsync(Key, Value);
        await kv.CompareAndPutAsync(Key, KvExpectation.Absent, Value);
        await kv.GetAndPutAsync(Key, Value);
        await kv.DeleteRangeAsync(Key, Value);
        return await kv.AppendAsync(Key, Value);
    }
}
