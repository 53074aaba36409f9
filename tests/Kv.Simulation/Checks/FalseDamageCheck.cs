using System.Text;
using Kv.Engine;
using Kv.Store.Meta;

namespace Kv.Simulation.Checks;

/// <summary>
/// Kills, power cuts and errors of the disk damage nothing (Tick law). A store heals what it finds damaged, so that a
/// missing sync would show nowhere else, until it strikes most peers of a region at once.
/// </summary>
internal static class FalseDamageCheck
{
    /// <summary>For a store that has just opened, whose folder was never harmed; null = all is well.</summary>
    public static string? WhatWasFound(IEngineReader engine)
    {
        PeerRecord? peer = StoreMeta.ReadRegions(engine).FirstOrDefault(static one => one.Life == PeerLife.Quarantined);
        if (peer is null)
        {
            return null;
        }

        byte[] reason = engine.Get(ColumnFamily.Meta, MetaKeys.Doubt(peer.Descriptor.Id)) ?? [];
        return $"its peer of region {peer.Descriptor.Id} is quarantined: {Encoding.UTF8.GetString(reason)}";
    }
}
