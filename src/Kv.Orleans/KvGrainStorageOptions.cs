using Orleans.Storage;

namespace Kv.Orleans;

/// <summary>The options of <c>AddKvGrainStorage</c>.</summary>
public sealed class KvGrainStorageOptions : KvProviderOptions, IStorageProviderSerializerOptions
{
    /// <summary>
    /// Gets or sets the serializer of grain state. The default is that of Orleans, which writes JSON.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;
}
