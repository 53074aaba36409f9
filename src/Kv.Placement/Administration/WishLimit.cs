using Kv.Base;

namespace Kv.Placement.Administration;

/// <summary>Until when a wish may wait for its turn.</summary>
/// <param name="Until">Then it is answered with what is in its way.</param>
/// <param name="Gone">Nobody waits for it any more.</param>
internal readonly record struct WishLimit(Instant Until, CancellationToken Gone = default);
