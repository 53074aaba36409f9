namespace Kv.Grains;

[GenerateSerializer]
public sealed record Note(string Text);
