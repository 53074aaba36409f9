using System.Collections;
using Kv.Server.Options;

namespace Kv.Server.Tests;

/// <summary>Sizes that follow the volume, and what is left for data on small ones.</summary>
public sealed class VolumeSizesTests
{
    private const long Mebi = 1L << 20;
    private const long Gibi = 1L << 30;

    private static readonly HashSet<string> Nothing = [];

    [Fact]
    public void LargeVolume_HasTheSizesOfTheSettingsPage()
    {
        var builtIn = new ServerOptions();
        ServerOptions fitted = VolumeSizes.Fit(builtIn, 64 * Gibi, Nothing);
        Assert.Equal(
            builtIn with { VolumeBytes = 64 * Gibi },
            fitted with
            {
                Store = fitted.Store with { DiskTightBytes = 0, DiskCompactionBytesMax = 0, DiskCrowdedBytes = 0 },
            });
        Assert.Equal(352 * Mebi, fitted.Store.DiskTightBytes);
        Assert.Equal(256 * Mebi, VolumeSizes.ReserveBytes(64 * Gibi));
    }

    [Theory]
    [InlineData(64)]
    [InlineData(160)]
    [InlineData(700)]
    [InlineData(5_000)]
    public void SmallVolume_LeavesMostForData_AndItsSizesFitTogether(long mebi)
    {
        ServerOptions fitted = VolumeSizes.Fit(new ServerOptions(), mebi * Mebi, Nothing);
        Kv.Store.StoreOptions store = fitted.Store;
        Assert.True(store.LogBytesMax >= 4L * fitted.LogSegmentBytes);
        Assert.InRange(store.LogBytesTarget, 1, store.LogBytesMax / 2);
        Assert.Equal(0, fitted.LogSegmentBytes % 4096);
        long taken = store.LogBytesTarget + VolumeSizes.WalBytes(mebi * Mebi)
            + VolumeSizes.ReserveBytes(mebi * Mebi) + store.DiskTightBytes;
        Assert.InRange(taken, 0, mebi * Mebi / 2);
    }

    [Theory]
    [InlineData(16, 8_192, 8)]
    [InlineData(64, 8_192, 32)]
    [InlineData(1_024, 8_192, 64)]
    [InlineData(1_024, 896, 40)]
    public void Memtables_GrowAsFarAsVolumeAndMemoryAllow_AndTheirCompactionHasSpace(
        long volumeGibi, long memoryMebi, long memtableMebi)
    {
        ServerOptions options = VolumeSizes.Fit(
            new ServerOptions { Memory = new MemoryBudget(memoryMebi * Mebi) }, volumeGibi * Gibi, Nothing);

        Assert.Equal(memtableMebi * Mebi, EngineSizes.For(options, "engine").DataWriteBufferBytesMax);
        Assert.InRange(options.Store.DiskCompactionBytesMax, 52 * memtableMebi * Mebi, volumeGibi * Gibi / 32);
    }

    /// <summary>While compactions are behind, the base level grows larger than a full level 0.</summary>
    [Theory]
    [InlineData(64)]
    [InlineData(160)]
    [InlineData(1_024)]
    public void SmallVolume_HasSpaceToCompactThreeTimesLevel0(long mebi)
    {
        ServerOptions options = VolumeSizes.Fit(new ServerOptions(), mebi * Mebi, Nothing);
        long level0 = VolumeSizes.NewTables(mebi * Mebi) * EngineSizes.For(options, "engine").DataWriteBufferBytes;

        Assert.InRange(3 * level0, 1, options.Store.DiskCompactionBytesMax);
    }

    [Fact]
    public void WhatIsSetByHand_StaysOnSmallVolumes()
    {
        ServerOptions given = new ServerOptions() with { LogSegmentBytes = (int)(8 * Mebi) };
        ServerOptions fitted = VolumeSizes.Fit(given, 160 * Mebi, new HashSet<string> { "log.segmentBytes" });
        Assert.Equal(8 * Mebi, fitted.LogSegmentBytes);
        Assert.True(fitted.Store.LogBytesMax >= 32 * Mebi);
    }

    /// <summary>The folder need not be there: what it will lie in counts.</summary>
    [Fact]
    public void Read_TakesTheVolumeOfTheFolder()
    {
        using var folder = new TestFolder();
        ServerOptions options = OptionsReader.Read(
            CommandLine.Parse(["--data", folder["a/b/c"]]), new Hashtable());
        Assert.Equal(new DriveInfo(folder["."]).TotalSize, options.VolumeBytes);
    }
}
