using System.Security.Cryptography;
using System.Text;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Store.Watching;
using static Kv.Store.Tests.Apply.ApplyRig;

namespace Kv.Store.Tests.Apply;

/// <summary>Entries of writes and transactions that read, return and rewrite a few keys of a watched region.</summary>
internal static class RandomEntries
{
    /// <summary>Applies the seed's entries, and returns a hash of everything in the engine after each batch.</summary>
    public static string Run(ApplyRig rig, ulong seed)
    {
        var random = new DeterministicRandom(seed);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        rig.Applier.Kept = new KeptChanges { Until = 1_000_000 };
        for (ulong entry = 1; entry <= 60; entry++)
        {
            byte[][] commands = [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => rig.Command(Write(random)))];
            if (entry % 5 == 0)
            {
                Mutation[] held = [Append("c", Text(random)), Append("c", "x"), Append("e", Text(random)), Delete("f")];
                commands = [rig.Step(StepKind.Hold, entry, held), .. commands, rig.Step(StepKind.Settle, entry)];
            }

            rig.ApplyOnly(commands);
            rig.WriteBatchWithState();
            rig.Applier.Changes!.Take();
            hash.AppendData(Encoding.ASCII.GetBytes(string.Join('\n', rig.Dump())));
        }

        return Convert.ToHexString(hash.GetCurrentHash())[..16];
    }

    private static Mutation[] Write(DeterministicRandom random) =>
        [.. Enumerable.Range(0, random.Next(1, 7)).Select(_ => MutationOf(random))];

    private static Mutation MutationOf(DeterministicRandom random)
    {
        string key = $"{(char)('c' + random.Next(4))}";
        string value = Text(random);
        return random.Next(14) switch
        {
            0 or 1 => Put(key, value),
            2 => Delete(key),
            3 => DeleteRange(key, key == "f" ? "g" : "f"),
            4 => PutIfAbsent(key, value),
            5 => GetAndPut(key, value),
            6 => Sequence(key, 2),
            7 => new Mutation(Put(key, value)) { Kind = MutationKind.PutExpiring, TtlMs = 5_000 },
            8 => new Mutation(Delete(key)) { Kind = MutationKind.Touch, Expected = Value("v"), TtlMs = 9_000 },
            9 => Put(key, "v"),
            _ => Append(key, value),
        };
    }

    /// <summary>Around the size up to which an outcome remembers a value.</summary>
    private static string Text(DeterministicRandom random) => new((char)('a' + random.Next(26)), random.Next(100));
}
