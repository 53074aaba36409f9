namespace Kv.Orleans;

/// <summary>The options of <c>UseKvClustering</c>.</summary>
public sealed class KvClusteringOptions : KvProviderOptions;
