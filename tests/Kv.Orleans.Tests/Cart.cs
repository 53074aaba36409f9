namespace Kv.Orleans.Tests;

[GenerateSerializer]
public sealed class Cart
{
    [Id(0)]
    public string Items { get; set; } = "nothing";
}
