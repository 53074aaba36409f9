using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Views;

/// <summary>A region as it was when this store applied the entry that opened a view of it (View law).</summary>
/// <param name="ViewId">The view that it is a part of.</param>
/// <param name="AgeSeconds">It is kept no longer than this.</param>
/// <param name="Region">The region then.</param>
/// <param name="Opened">What its leader answered then.</param>
/// <param name="HasHolds">Transactions held keys of it.</param>
/// <param name="Data">The engine then; released by who keeps this.</param>
internal sealed record RegionView(
    ulong ViewId, uint AgeSeconds, RegionDescriptor Region, ViewStepResult Opened, bool HasHolds, SharedView Data);
