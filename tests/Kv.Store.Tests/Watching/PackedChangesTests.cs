using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Store.Watching;

namespace Kv.Store.Tests.Watching;

public sealed class PackedChangesTests
{
    private static readonly ChangeKind[] Kinds =
        [ChangeKind.Put, ChangeKind.Delete, ChangeKind.RangeDeleted, ChangeKind.Touched];

    private static readonly int[] Sizes = [0, 1, 300, 2_048, 2_049, 8_192];

    private readonly DeterministicRandom _random = new(TestVariables.Seed());

    [Fact]
    [Seeded]
    public void Changes_OfEveryKindAndSize_ComeBack_AlsoAfterTheBuilderIsUsedAgain()
    {
        var builder = new PackedChanges.Builder();
        List<(PackedChanges Packed, Change[] Changes)> batches = [];
        for (int batch = 0; batch < 20; batch++)
        {
            Change[] changes = [.. Enumerable.Range(0, _random.Next(60)).Select(_ => NewChange())];
            foreach (Change change in changes)
            {
                ByteString value = change.Kind == ChangeKind.RangeDeleted ? change.EndKey : change.Value;
                builder.Add(change.Kind, change.Revision, change.Key.Span, value.Span);
            }

            batches.Add((builder.Build(), changes));
            builder.Clear();
        }

        foreach ((PackedChanges packed, Change[] changes) in batches)
        {
            Assert.Equal(changes, packed.Unpack(keysOnly: false));
            Assert.Equal(
                changes.Select(one => new Change(one) { Value = ByteString.Empty }), packed.Unpack(keysOnly: true));
            Assert.Equal(changes.Sum(one => one.Key.Length + one.EndKey.Length + one.Value.Length), packed.DataBytes);
        }
    }

    private Change NewChange()
    {
        ChangeKind kind = Kinds[_random.Next(Kinds.Length)];
        return new Change
        {
            Kind = kind,
            Revision = _random.NextUInt64(),
            Key = NewBytes(),
            Value = kind == ChangeKind.Put ? NewBytes() : ByteString.Empty,
            EndKey = kind == ChangeKind.RangeDeleted ? NewBytes() : ByteString.Empty,
        };
    }

    private ByteString NewBytes()
    {
        byte[] bytes = new byte[Sizes[_random.Next(Sizes.Length)]];
        _random.Fill(bytes);
        return ByteString.CopyFrom(bytes);
    }
}
