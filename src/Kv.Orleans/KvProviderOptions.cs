namespace Kv.Orleans;

/// <summary>Says where an Orleans provider keeps its data.</summary>
public abstract class KvProviderOptions
{
    /// <summary>Gets or sets the key prefix, which the ServiceId of Orleans follows. The default is orleans/.</summary>
    public string Prefix { get; set; } = "orleans/";

    /// <summary>Gets or sets the name of a client from <c>AddKeyedKvClient</c>; null = the host's own client.</summary>
    public string? ServiceKey { get; set; }
}
