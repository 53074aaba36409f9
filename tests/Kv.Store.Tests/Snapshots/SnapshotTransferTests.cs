using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;
using Kv.Store.Regions;

namespace Kv.Store.Tests.Snapshots;

/// <summary>Snapshots from store to store: what arrives, over good and bad links, and how much at once.</summary>
public sealed class SnapshotTransferTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Send_ToALaggingPeer_LeavesTheSameContentAndNoGhosts(bool rocksDb)
    {
        using var rig = new SnapshotRig(rocksDb: rocksDb);
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionDescriptor before = rig.Region(3, "a", "d");
        RegionDescriptor after = rig.Region(4, "m", "z");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 500);
        rig[2].Add(region, index: 300, keys: 700, seed: 3);
        rig[2].Add(before, index: 80, keys: 50);
        rig[2].Add(after, index: 90, keys: 50);
        (ulong, ulong) neighbours = (rig[2].Hash(before), rig[2].Hash(after));
        Assert.NotEqual(rig[1].Hash(region), rig[2].Hash(region));

        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.Equal((2UL, 22UL, 900UL, true), Assert.Single(rig[1].Sent));
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
        Assert.Equal(neighbours, (rig[2].Hash(before), rig[2].Hash(after)));
        (_, PeerRecord record, AppliedState applied) = Assert.Single(rig[2].Installed);
        Assert.Equal(
            (PeerLife.Live, 900UL, 2UL), (record.Life, record.InitialIndex.Value, record.InitialTerm.Value));
        Assert.Equal(new AppliedState(new LogIndex(900), new Term(2), 900, 1_000, 5), applied);
        LogGroupState log = rig[2].Log.Find(2)!.Value;
        Assert.Equal((900UL, 2UL, 900UL), (log.TruncatedIndex, log.TruncatedTerm, log.LastIndex));
        Assert.Equal(new LogHardState(3, 9, 900), log.HardState);
        Assert.Equal(0, rig[1].CountFiles());

        // Windows may list a deleted link for as long as the engine has the table open.
        Assert.True(rig[2].CountFiles() == 0 || (rocksDb && OperatingSystem.IsWindows()));
    }

    [Fact]
    public void Receiver_TellsHowMuchHasArrived_UntilItIsInstalled()
    {
        using var rig = new SnapshotRig(configure: static options => options with { SnapshotBytesPerSecond = 20_000 });
        RegionDescriptor region = rig.Region(2, "d", "m");
        var told = new List<int>();

        rig[1].Send(rig[1].Add(region, index: 900, keys: 2_000), to: 2);
        rig.PassUntil(() =>
        {
            told.AddRange(rig[2].Loop.Receiving.Select(static one => one.PerMille));
            return rig[1].Sent.Count > 0;
        });

        Assert.Equal(told.Order(), told);
        Assert.Contains(told, static perMille => perMille is > 400 and < 600);
        Assert.Empty(rig[2].Loop.Receiving);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Send_RegionWithoutKeys_TakesTheOldOnesAway(bool rocksDb)
    {
        using var rig = new SnapshotRig(rocksDb: rocksDb);
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 0);
        rig[2].Add(region, index: 300, keys: 100);

        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        using IEngineIterator data = rig[2].Engine.Iterate(ColumnFamily.Data, region.Start, region.End);
        using IEngineIterator aux = rig[2].Engine.Iterate(ColumnFamily.Aux, region.Start, region.End);
        data.SeekToFirst();
        aux.SeekToFirst();
        Assert.False(data.Valid || aux.Valid);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void Send_ToAPeerThatNeverWas_MakesIt()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
        Assert.Equal(new LogHardState(2, 0, 900), rig[2].Log.Find(2)!.Value.HardState);
    }

    [Fact]
    public void Send_NetworkLosesDoublesAndReorders_ArrivesWhole()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            using var rig = new SnapshotRig();
            var random = new DeterministicRandom(seed);
            var late = new List<StoreEnvelope>();
            rig.Network = letter =>
            {
                // Held back ones come behind whatever goes the same way later.
                List<StoreEnvelope> arrive = random.Next(10) switch
                {
                    0 => [],
                    1 => [letter.Envelope, letter.Envelope.Clone()],
                    _ => [letter.Envelope],
                };
                if (letter.To == 2 && random.Next(5) == 0)
                {
                    late.AddRange(arrive);
                    return [];
                }

                if (letter.To == 2 && random.Next(5) == 0)
                {
                    arrive.AddRange(late);
                    late.Clear();
                }

                return arrive;
            };
            RegionDescriptor region = rig.Region(2, "d", "m");
            rig[1].Send(rig[1].Add(region, index: 900, keys: 500), to: 2);
            rig.PassUntil(() => rig[1].Sent.Count > 0);

            Assert.True(rig[1].Sent[0].Ok, $"seed {seed}");
            Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
            Assert.Single(rig[2].Installed);
        }
    }

    [Fact]
    public void E9_BitsFlipInFlight_AreSentAgain()
    {
        using var rig = new SnapshotRig();
        var random = new DeterministicRandom(1);
        rig.Network = letter =>
        {
            if (letter.Envelope.SnapshotChunks.Any(chunk => chunk.Data.Length > 0) && random.Next(4) == 0)
            {
                byte[] data = letter.Envelope.SnapshotChunks[0].Data.ToByteArray();
                data[data.Length / 2] ^= 4;
                letter.Envelope.SnapshotChunks[0].Data = Google.Protobuf.ByteString.CopyFrom(data);
            }

            return [letter.Envelope];
        };
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[1].Send(rig[1].Add(region, index: 900, keys: 500), to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void E9_BitFlipsAtRest_IsRefusedAndAnotherOneIsMade(ulong store)
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 1_000);
        bool flipped = false;
        rig.Network = letter =>
        {
            if (!flipped && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 5_000))
            {
                flipped = true;
                string name = rig[store].Files.ListFiles("/snapshots").First(n => n.EndsWith(".data"));
                rig[store].Files.FlipBit($"/snapshots/{name}", store == 1 ? 18_000 : 3_000, 3);
            }

            return [letter.Envelope];
        };
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.Equal((false, 0, 0), (rig[1].Sent[0].Ok, rig[2].Received.Count, rig[2].CountFiles()));
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 1);
        Assert.True(rig[1].Sent[1].Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void Send_LinkBreaksForAWhile_GoesOnWhereItWas()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        bool isCut = false;
        bool wasCut = false;
        rig.Network = letter =>
        {
            isCut |= !wasCut && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 15_000);
            wasCut |= isCut;
            return isCut ? [] : [letter.Envelope];
        };
        rig[1].Send(rig[1].Add(region, index: 900, keys: 800), to: 2);
        rig.Pass(10_000);
        Assert.True(isCut);
        Assert.Empty(rig[1].Sent);
        int before = rig.Chunks.Count;
        isCut = false;
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
        Assert.True(rig.Chunks.Skip(before).All(chunk => chunk.Offset >= 10_000), "it went back to the beginning");
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void Send_OneChunkIsLost_SendsItAgainWithoutATimeout()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        bool wasLost = false;
        rig.Network = letter =>
        {
            bool isLost = !wasLost && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 5_000);
            wasLost |= isLost;
            return isLost ? [] : [letter.Envelope];
        };

        rig[1].Send(rig[1].Add(region, index: 900, keys: 800), to: 2);
        rig.Pass(500);

        Assert.True(wasLost);
        Assert.True(Assert.Single(rig[1].Sent).Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void Send_ReceiverStartsAnew_BeginsAgainAndArrives()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        bool isDown = false;
        bool wasDown = false;
        rig.Network = letter =>
        {
            isDown |= !wasDown && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 15_000);
            wasDown |= isDown;
            return isDown ? [] : [letter.Envelope];
        };
        rig[1].Send(rig[1].Add(region, index: 900, keys: 800), to: 2);
        rig.Pass(100);
        Assert.True(isDown && rig[2].CountFiles() > 0);
        rig[2].Crash(new DeterministicRandom(3));
        rig[2].Start();
        Assert.Equal(0, rig[2].CountFiles());
        isDown = false;
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    /// <summary>What was begun for it must not take the room and the rate of others.</summary>
    [Fact]
    public void Send_PeerLeavesTheRegion_EndsAtOnce()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 800);
        rig.Network = letter =>
        {
            if (letter.Envelope.SnapshotChunks.Any(static chunk => chunk.Offset > 15_000))
            {
                source.Descriptor = new RegionDescriptor(
                    region.Id, region.Start, region.End, region.Epoch,
                    [.. region.Peers.Where(static peer => peer.Store != new StoreId(2))]);
            }

            return [letter.Envelope];
        };
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.False(rig[1].Sent[0].Ok);
        Assert.Equal((0, 0), (rig[1].CountFiles(), rig[2].Installed.Count));
    }

    [Fact]
    public void Send_NobodyAnswers_MakesNothingAndGivesUp()
    {
        using var rig = new SnapshotRig(configure: options => options with { SnapshotGiveUpMs = 5_000 });
        rig.Network = _ => [];
        RegionHandle source = rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 100);
        rig[1].Send(source, to: 2);
        rig.Pass(4_000);
        Assert.Empty(rig[1].Sent);
        rig.Pass(4_000);

        Assert.Equal((2UL, 22UL, 0UL, false), Assert.Single(rig[1].Sent));
        Assert.Equal(0, rig[1].CountFiles());
        Assert.Equal(Instant.Never, rig[1].Loop.NextDue);
    }

    [Fact]
    public void Receive_SenderFallsSilent_LeavesNothing()
    {
        using var rig = new SnapshotRig(configure: options => options with { SnapshotGiveUpMs = 5_000 });
        rig.Network = letter => rig.Chunks.Count > 12 ? [] : [letter.Envelope];
        rig[1].Send(rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 800), to: 2);
        rig.Pass(1_000);
        Assert.Equal(1, rig[2].Loop.Numbers.Receiving);
        rig.Pass(10_000);

        Assert.Equal((0, 0), (rig[2].Loop.Numbers.Receiving, rig[2].CountFiles()));
        Assert.False(Assert.Single(rig[1].Sent).Ok);
    }

    /// <summary>
    /// Row E8: a receiver that has fallen silent keeps its place from others for a while only, and long before it is
    /// given up. One that has all and never installs it keeps no place.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void E8_OneReceiverIsStuck_SnapshotsOfOtherRegionsGoOn(bool hasAll)
    {
        using var rig = new SnapshotRig(stores: 3, options => options with { SnapshotSendsMax = 1 });
        bool isSilent = !hasAll;
        rig.Network = letter =>
            isSilent && letter.Envelope.SnapshotAnswers.Any(a => a.RegionId == 2 && a.Received > 0)
                ? []
                : [letter.Envelope];
        rig[2].Decide = _ => { };
        RegionDescriptor[] regions =
            [rig.Region(2, "d", "m"), rig.Region(3, "m", "p"), rig.Region(4, "p", "r"), rig.Region(5, "r", "t")];
        RegionHandle[] sources = [.. regions.Select(region => rig[1].Add(region, index: 900, keys: 800))];
        rig[1].Send(sources[0], to: 2);
        rig.Pass(1_000);
        Assert.Equal((1, hasAll ? 1 : 0), (rig[2].Loop.Numbers.Receiving, rig[2].Received.Count));

        Assert.All(sources[1..], source => rig[1].Send(source, to: 3));
        rig.Pass(1_000);
        Assert.Equal((1, hasAll ? 0 : 3), (rig[1].Loop.Numbers.Sending, rig[1].Loop.Numbers.Waiting));
        rig.PassUntil(() => rig[1].Sent.Count == 3, msMax: 10_000);
        Assert.Equal([3UL, 4UL, 5UL], rig[1].Sent.Select(sent => sent.Region));

        isSilent = false;
        rig.PassUntil(() => rig[2].Received.Count == 1);
        rig[2].Install(rig[2].Received[0]);
        rig.PassUntil(() => rig[1].Sent.Count == 4);
        Assert.All(rig[1].Sent, sent => Assert.True(sent.Ok));
        Assert.Equal(rig[1].Hash(regions[0]), rig[2].Hash(regions[0]));
    }

    /// <summary>Row E8: a sender that stops midway keeps its place at the receiver until it is given up.</summary>
    [Fact]
    public void E8_OneSenderIsStuck_SnapshotsOfOtherSendersComeInAfterIt()
    {
        using var rig = new SnapshotRig(stores: 3, options => options with
        {
            SnapshotReceivesMax = 1,
            SnapshotGiveUpMs = 10_000,
        });
        bool isStuck = false;
        rig.Network = letter =>
        {
            isStuck |= letter.From == 1 && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 5_000);
            return isStuck && letter.From == 1 ? [] : [letter.Envelope];
        };
        rig[1].Send(rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 800), to: 2);
        rig.Pass(1_000);
        Assert.True(isStuck);
        RegionDescriptor other = rig.Region(3, "m", "p");
        rig[3].Send(rig[3].Add(other, index: 900, keys: 800), to: 2);
        rig.Pass(5_000);
        Assert.Equal((1, 0), (rig[2].Loop.Numbers.Receiving, rig[2].Received.Count));

        rig.PassUntil(() => rig[3].Sent.Count == 1, msMax: 10_000);
        Assert.True(rig[3].Sent[0].Ok);
        Assert.Equal(rig[3].Hash(other), rig[2].Hash(other));
    }

    [Fact]
    public void E10_LogOfARegionOnItsWay_IsPinnedToTheSnapshot()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 800);
        var pins = new HashSet<ulong?>();
        rig.Network = letter =>
        {
            if (letter.Envelope.SnapshotChunks.Any(chunk => chunk.Data.Length > 0))
            {
                pins.Add(rig[1].Loop.PinnedIndex(region.Id)?.Value);
            }

            return [letter.Envelope];
        };
        Assert.Null(rig[1].Loop.PinnedIndex(region.Id));
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.Equal([900UL], pins);
        Assert.Equal(900UL, rig[1].Loop.PinnedIndex(region.Id)?.Value);
        rig.Pass(6_000);
        Assert.Null(rig[1].Loop.PinnedIndex(region.Id));
    }

    [Fact]
    public void E10_LogIsPinned_WhileTheSnapshotIsMade()
    {
        using var rig = new SnapshotRig(configure: options => options with { SnapshotBytesPerSecond = 1_000_000 });
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[1].Send(rig[1].Add(region, index: 900, keys: 600, valueBytes: 5_000), to: 2);
        rig.Pass(200);

        Assert.True(rig[1].CountFiles() > 0, "it is being made");
        Assert.DoesNotContain(rig.Chunks, chunk => chunk.Data.Length > 0);
        Assert.Equal(900UL, rig[1].Loop.PinnedIndex(region.Id)?.Value);
        rig.PassUntil(() => rig[1].Sent.Count > 0);
        Assert.True(rig[1].Sent[0].Ok);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void E10_ReceiverTakesNothing_LogIsKeptOnlyWhileThereIsRoom(bool isRefused)
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 800);
        bool isStuck = true;
        if (isRefused)
        {
            rig[2].Files.CapacityBytes = 0;
        }
        else
        {
            rig.Network = letter =>
                isStuck && letter.Envelope.SnapshotChunks.Any(chunk => chunk.Offset > 3_000) ? [] : [letter.Envelope];
        }

        rig[1].Send(source, to: 2);
        rig.Pass(4_000);
        Assert.Contains(rig.Chunks, chunk => chunk.Data.Length > 0);
        Assert.Equal(900UL, rig[1].Loop.PinnedIndex(region.Id)?.Value);
        Assert.Null(rig[1].Loop.PinnedIndex(region.Id, isCrowded: true));

        isStuck = false;
        rig[2].Files.CapacityBytes = long.MaxValue - 1;
        rig.PassUntil(() => rig[1].Sent.Count > 0);
        Assert.True(rig[1].Sent[0].Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void E11_ManyRegionsToOneNewStore_ComeAFewAtATimeAndAllArrive()
    {
        using var rig = new SnapshotRig(stores: 4, options => options with { SnapshotReceivesMax = 3 });
        var regions = new List<RegionDescriptor>();
        int most = 0;
        rig.Network = letter =>
        {
            most = Math.Max(most, rig[4].Loop.Numbers.Receiving);

            // Two of each leader are on their way, beside those that the receiver has and installs.
            Assert.All([1UL, 2UL, 3UL], s => Assert.InRange(rig[s].Loop.Numbers.Sending, 0, 2 + 3));
            return [letter.Envelope];
        };
        for (int i = 0; i < 60; i++)
        {
            RegionDescriptor region = rig.Region((ulong)i + 2, $"{i:d3}", $"{i + 1:d3}");
            SnapshotStore leader = rig[((ulong)i % 3) + 1];
            RegionHandle handle = leader.Add(region, index: 100, keys: 50);
            leader.Send(handle, to: 4);
            leader.Send(handle, to: 4);
            regions.Add(region);
        }

        rig.PassUntil(() => rig[4].Installed.Count == 60);
        rig.Pass(100);
        Assert.InRange(most, 2, 3);
        Assert.Equal(60, rig[1].Sent.Count + rig[2].Sent.Count + rig[3].Sent.Count);
        Assert.All(regions, r => Assert.Equal(rig[((r.Id.Value - 2) % 3) + 1].Hash(r), rig[4].Hash(r)));
    }

    [Fact]
    public void E11_ReceiverFull_SystemRegionStillComesIn()
    {
        using var rig = new SnapshotRig(configure: options => options with
        {
            SnapshotReceivesMax = 1,
            SnapshotSendsMax = 1,
        });
        rig[2].Decide = snapshot =>
        {
            if (snapshot.Region == RegionId.System)
            {
                rig[2].Install(snapshot);
            }
        };
        rig[1].Send(rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 100), to: 2);
        rig[1].Send(rig[1].Add(rig.Region(3, "m", "p"), index: 900, keys: 100), to: 2);
        rig.Pass(1_000);
        rig[1].Send(rig[1].Add(rig.Region(1, "", ""), index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.Equal((1UL, 12UL, 900UL, true), Assert.Single(rig[1].Sent));
        Assert.Equal(2UL, rig[2].Received[0].Region.Value);
    }

    [Fact]
    public void E11_Rate_IsKeptOverAllSends()
    {
        using var rig = new SnapshotRig(stores: 3, options => options with { SnapshotBytesPerSecond = 20_000 });
        RegionHandle first = rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 1_000);
        RegionHandle second = rig[1].Add(rig.Region(3, "m", "p"), index: 900, keys: 1_000);
        rig[1].Send(first, to: 2);
        rig[1].Send(second, to: 3);
        rig.Pass(2_000);

        var bytes = rig.Chunks.GroupBy(c => c.RegionId).ToDictionary(g => g.Key, g => g.Sum(c => c.Data.Length));
        Assert.InRange(bytes.Values.Sum(), 30_000, 45_000);
        Assert.InRange(bytes[2], 14_000, 24_000);
        rig.PassUntil(() => rig[1].Sent.Count == 2);
        Assert.All(rig[1].Sent, sent => Assert.True(sent.Ok));
    }

    [Fact]
    public void ManySnapshots_AreSentAtTheConfiguredRate()
    {
        const int Rate = 2 << 20;
        using var rig = new SnapshotRig(configure: static options => options with
        {
            SnapshotBytesPerSecond = Rate,
            SnapshotChunkBytes = StoreOptions.Default.SnapshotChunkBytes,
            SnapshotWindowBytes = StoreOptions.Default.SnapshotWindowBytes,
        });
        for (int i = 0; i < 8; i++)
        {
            RegionDescriptor region = rig.Region(2 + (ulong)i, $"{(char)('a' + i)}", $"{(char)('b' + i)}");
            rig[1].Send(rig[1].Add(region, index: 900, keys: 100, valueBytes: 25_000), to: 2);
        }

        rig.Pass(1_000);
        long before = rig[1].Loop.Numbers.SentBytes;
        rig.Pass(7_000);

        Assert.InRange((rig[1].Loop.Numbers.SentBytes - before) / 7.0, 0.95 * Rate, 1.05 * Rate);
    }

    [Fact]
    public void Send_ConnectionTakesNothing_WaitsForIt()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[1].Send(rig[1].Add(region, index: 900, keys: 300), to: 2);
        rig[1].IsBlocked = true;
        rig.Pass(3_000);
        Assert.Empty(rig.Chunks);
        rig[1].IsBlocked = false;
        rig.PassUntil(() => rig[1].Sent.Count > 0);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void Send_NoLongerLed_IsLeftToTheLeader()
    {
        using var rig = new SnapshotRig();
        RegionHandle source = rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 300);
        source.Leader = LeaderHint.Unknown;
        rig[1].Send(source, to: 2);
        rig.Pass(100);
        Assert.False(Assert.Single(rig[1].Sent).Ok);
        Assert.Empty(rig.Chunks);
    }
}
