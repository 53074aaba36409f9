using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Reads;
using Kv.Store.Regions;
using Kv.Store.Transactions;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Loops;

/// <summary>
/// A read pauses at each of its places in turn, while its region changes. Seeds seldom have such a change in a pause.
/// </summary>
public sealed class ReadCheckTests
{
    private const ulong RightRevision = 1;
    private const ulong WrongRevision = 2;

    private static readonly byte[] Key = KeySpace.ToInternal("k"u8);
    private static readonly PeerDescriptor Self = new(new PeerId(1), new StoreId(1), PeerRole.Voter);

    public static MatrixTheoryData<string, string> Cases =>
        new(["get", "multi-get", "scan"], ["elected", "merged", "split", "removed", "corrupt", "large batch"]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void RegionChangesAtAnyPlaceOfARead_NoWrongRowIsShown(string kind, string change)
    {
        int pauseAt = 0;
        while (Read(kind, change, pauseAt))
        {
            pauseAt++;
        }

        Assert.True(pauseAt >= 4, $"the read has only {pauseAt} places");
    }

    /// <summary>False = the read has fewer places.</summary>
    private static bool Read(string kind, string change, int pauseAt)
    {
        using MemoryEngine engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        var region = new RegionHandle(RangeUpTo(change == "merged" ? Key : KeySpace.UserEnd, version: 1), Self);
        bool gainsKey = change is "elected" or "merged";
        Put(engine, gainsKey ? WrongRevision : RightRevision);

        TimeProvider clock = TimeProvider.System;
        var loop = new ReadLoop(1, engine, clock, new RegionClock(clock), StoreOptions.Default, new SkippedRows(clock));
        loop.SetRaft(static _ => false);
        var answer = new StoreGroup.Answer();
        loop.TryPost(new ReadRequest
        {
            RequestId = 1,
            Sink = answer,
            Region = region,
            Version = 0,
            Deadline = Instant.Never,
            AnyPeer = true,
            Confirmed = change != "elected",
            Key = kind == "get" ? Key : null,
            Keys = kind == "multi-get" ? [Key] : null,
            Scan = kind == "scan" ? new ScanRequest { StartKey = StoreGroup.KeyOf("k") } : null,
        });

        int passed = 0;
        bool hasPaused = ThreadPause.When(
            _ => passed++ == pauseAt, () => loop.RunOnce(), () => Change(change, region, engine));

        Response response = answer.Response!;
        ulong? shown = response.Get?.Revision ?? response.MultiGet?.Results[0].Revision
            ?? response.Scan?.Rows.FirstOrDefault()?.Revision;
        bool mayFail = hasPaused || gainsKey;
        Assert.True(shown == RightRevision || (mayFail && response.Error is not null), $"place {pauseAt}: {response}");
        return hasPaused;
    }

    /// <summary>Afterwards the key's row is outdated, or not the region's to show.</summary>
    private static void Change(string change, RegionHandle region, MemoryEngine engine)
    {
        var committed = new HoldSet([Key], [new KeyMarks([new Hold(default, Key, 0, 0, HoldKind.Put, [])], [])]);
        switch (change)
        {
            case "elected":
                region.Holds = committed;
                region.Gate = new ReadGate(new Term(1), version: 1, Instant.Never);
                break;
            case "merged":
                region.Holds = committed;
                region.Descriptor = RangeUpTo(KeySpace.UserEnd, version: 2);
                break;
            case "split":
                region.Descriptor = RangeUpTo(Key, version: 2);
                break;
            case "removed":
                region.IsGone = true;
                break;
            case "corrupt":
                region.Damage = "a flipped bit";
                break;
            default:
                region.BeginCopy();
                break;
        }

        Put(engine, WrongRevision);
    }

    private static RegionDescriptor RangeUpTo(byte[] end, ulong version) =>
        new(new RegionId(2), KeySpace.UserStart, end, new Epoch(1, version), [Self]);

    private static void Put(MemoryEngine engine, ulong revision)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(ColumnFamily.Data, Key, StoredValue.Of(revision, "value"u8, expiry: 0));
        engine.Write(batch, sync: false);
    }
}
