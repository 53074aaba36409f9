using Kv.Client.Testing;

#pragma warning disable CA2012 // The calls are awaited by the test that takes them from the table.

namespace Kv.Client.Extensions.Tests.EveryCall;

/// <summary>
/// Reflection cannot show how the compiler converts a null, so each call is written out.
/// </summary>
public sealed class NullArgumentTests : IDisposable
{
    private static readonly byte[] Middle = "m"u8.ToArray();

    private readonly KvFake _fake = new();

    public static TheoryData<string> Prefixes => ["", "p/"];

    private static byte[]? NoBytes => null;

    private static string? NoText => null;

    public void Dispose() => _fake.Dispose();

    [Theory]
    [MemberData(nameof(Prefixes))]
    public async Task Read_WithNullBoundsOrPrefix_ReturnsEveryRow(string prefix)
    {
        IKvClient kv = await FillAsync(prefix);
        await using KvMirror mirror = await kv.MirrorAsync(NoText);
        await using KvView view = await kv.OpenViewAsync(new KvRange(NoBytes, NoBytes));

        int[] counts =
        [
            await kv.ScanAsync(new ScanOptions { Start = NoText, End = NoBytes }).CountAsync(),
            await kv.ScanAsync(new ScanOptions { Prefix = NoText }).CountAsync(),
            await kv.ScanPrefixAsync(NoBytes).CountAsync(),
            await kv.ScanPrefixAsync(NoText!).CountAsync(),
            await kv.ScanPrefixAsync((KvBytes)NoText).CountAsync(),
            (await kv.ScanPageAsync(new ScanOptions { Prefix = NoBytes })).Rows.Count,
            await kv.TransactAsync(async tx => (await tx.ScanAsync(new KvRange(NoText, NoText))).Count),
            await kv.TransactAsync(async tx => (await tx.ScanAsync(KvRange.Prefix(NoText))).Count),
            await view.ScanAsync(KvRange.Prefix(NoBytes)).CountAsync(),
            mirror.Rows.Count,
        ];

        Assert.All(counts, count => Assert.Equal(3, count));
    }

    [Theory]
    [MemberData(nameof(Prefixes))]
    public async Task Delete_WithANamedOpenSide_ReachesThatEnd(string prefix)
    {
        (Func<IKvClient, ValueTask<DeleteRangeResult>> Call, string Left)[] deletes =
        [
            (kv => kv.DeleteRangeAsync(KvRange.From("m")), "a"),
            (kv => kv.DeleteRangeAsync(KvRange.All with { Start = Middle }), "a"),
            (kv => kv.DeleteRangeAsync(KvRange.Before(Middle)), "mz"),
            (kv => kv.DeleteRangeAsync(KvRange.All), ""),
            (kv => new Rebuilding(kv).DeleteRangeAsync(KvRange.All), ""),
            (kv => kv.DeleteRangeAsync(KvRange.Prefix(new byte[] { 0xFF })), "amz"),
        ];

        foreach ((Func<IKvClient, ValueTask<DeleteRangeResult>> call, string left) in deletes)
        {
            IKvClient kv = await FillAsync(prefix);
            await call(kv);
            Assert.Equal(left, await KeysAsync(kv));
        }
    }

    [Theory]
    [MemberData(nameof(Prefixes))]
    public async Task Delete_WithANullOrEmptyBound_IsRejected(string prefix)
    {
        IKvClient kv = await FillAsync(prefix);
        var nulls = KvRange.Prefix(NoText);
        var scan = new ScanOptions { Start = NoText, End = NoText };
        Func<ValueTask<DeleteRangeResult>>[] deletes =
        [
            () => kv.DeleteRangeAsync("m", ""),
            () => kv.DeleteRangeAsync(Array.Empty<byte>(), Middle),
            () => kv.DeleteRangeAsync(KvRange.Prefix("")),
            () => kv.DeleteRangeAsync(KvRange.From("")),
            () => kv.DeleteRangeAsync(KvRange.Before("")),
            () => kv.DeleteRangeAsync(KvTuple.Range([])),
            () => kv.DeleteRangeAsync(Middle, NoBytes),
            () => kv.DeleteRangeAsync(Middle, default),
            () => kv.DeleteRangeAsync("m", NoText),
            () => kv.DeleteRangeAsync(NoText, "m"),
            () => kv.DeleteRangeAsync(new KvRange { Start = "m" }),
            () => kv.DeleteRangeAsync(default),
            () => kv.DeleteRangeAsync(NoBytes, NoBytes),
            () => kv.DeleteRangeAsync(Middle, (ReadOnlyMemory<byte>)NoBytes),
            () => kv.DeleteRangeAsync(ReadOnlyMemory<byte>.Empty, Middle),
            () => kv.DeleteRangeAsync(KvRange.Prefix(default(ReadOnlyMemory<byte>))),
            () => kv.DeleteRangeAsync(NoText!, NoText!),
            () => kv.DeleteRangeAsync("", NoText!),
            () => kv.DeleteRangeAsync(NoText, NoBytes),
            () => kv.DeleteRangeAsync(new KvRange(NoText, NoText)),
            () => kv.DeleteRangeAsync(new KvRange("", NoBytes)),
            () => new Rebuilding(kv).DeleteRangeAsync(NoText, NoText),
            () => kv.DeleteRangeAsync(nulls),
            () => kv.DeleteRangeAsync(nulls.Start, nulls.End),
            () => kv.DeleteRangeAsync(scan.Start, scan.End),
            () => _fake.Client.DeleteRangeAsync(NoBytes, NoBytes),
            () => _fake.Client.DeleteRangeAsync(NoText!, NoText!),
        ];

        foreach (Func<ValueTask<DeleteRangeResult>> delete in deletes)
        {
            await Assert.ThrowsAnyAsync<ArgumentException>(async () => await delete());
        }

        Assert.Equal("amz", await KeysAsync(kv));
    }

    [Fact]
    public async Task Value_ThatIsANullArray_IsRejected_AndEmptyMemoryIsStored()
    {
        IKvClient kv = await FillAsync(prefix: "");
        Func<object>[] calls =
        [
            () => _fake.Client.PutAsync(Middle, NoBytes),
            () => kv.PutAsync(Middle, NoBytes),
            () => kv.WithPrefix("p/").PutAsync(Middle, NoBytes),
            () => kv.PutAsync("m", default),
            () => kv.PutAsync("m", new(NoBytes, 0, 0)),
            () => kv.PutAsync("m", NoBytes),
            () => kv.CompareAndPutAsync("m", KvExpectation.Value("1"), NoBytes),
            () => kv.PutIfAbsentAsync("m", NoBytes),
            () => new WriteBatch().Put(Middle, NoBytes),
            () => new WriteBatch().Put("m", NoBytes),
            () => new WriteBatch().PutIfAbsent(Middle, NoBytes),
            () => KvExpectation.Value(NoBytes),
        ];

        Assert.All(calls, call => Assert.Throws<ArgumentNullException>(call));
        await Assert.ThrowsAsync<ArgumentNullException>(async () => await kv.GetAndPutAsync("m", NoBytes));
        Assert.Equal("1", await kv.GetTextAsync("m"));
        await kv.PutAsync(Middle, ReadOnlyMemory<byte>.Empty);
        Assert.Equal("", await kv.GetTextAsync("m"));
    }

    [Fact]
    public async Task Value_ThatIsAPartOfAnArray_NeedsNoTypeName()
    {
        byte[] digits = "123"u8.ToArray();

        await _fake.Client.PutAsync(Middle, new(digits, 0, 1));
        await _fake.Client.BatchAsync(new WriteBatch().Put("z"u8.ToArray(), new(digits, 1, 2)));

        Assert.Equal("1", await _fake.Client.GetTextAsync("m"));
        Assert.Equal("23", await _fake.Client.GetTextAsync("z"));
    }

    private static async Task<string> KeysAsync(IKvClient kv) =>
        string.Concat(await kv.ScanAsync().Select(row => row.KeyText).ToArrayAsync());

    private async Task<IKvClient> FillAsync(string prefix)
    {
        IKvClient kv = prefix == "" ? _fake.Client : _fake.Client.WithPrefix(prefix);
        await kv.BatchAsync(new WriteBatch().Put("a", "1").Put("m", "1").Put("z", "1"));
        return kv;
    }

    private sealed class Rebuilding(IKvClient inner) : DelegatingKvClient(inner)
    {
        public override ValueTask<DeleteRangeResult> DeleteRangeAsync(
            KvRange range, CancellationToken cancellationToken = default) =>
            Inner.DeleteRangeAsync(new KvRange(range.Start.Memory, range.End.Memory), cancellationToken);
    }
}
