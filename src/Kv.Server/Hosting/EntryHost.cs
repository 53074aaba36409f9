using Kv.Base;
using Kv.Placement.Founding;

namespace Kv.Server.Hosting;

/// <summary>The seams through which a store enters a cluster (Simulator law).</summary>
/// <param name="Clock">The clock seam.</param>
/// <param name="NextRandom">Draws a number that is not 0.</param>
/// <param name="Founders">The calls of a bootstrap.</param>
/// <param name="Joins">The call of a join.</param>
/// <param name="Run">Starts an event loop, and returns what stops it.</param>
internal sealed record EntryHost(
    TimeProvider Clock, Func<ulong> NextRandom, IFoundingPeer Founders, IJoinPeer Joins, Func<Pump, Action> Run);
