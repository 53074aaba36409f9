namespace Kv.Store.Flow;

/// <summary>Who takes a turn among writers: a tenant, or one of the callers for which a store routes.</summary>
internal readonly record struct Writer(Tenant Tenant, string RoutedFor);
