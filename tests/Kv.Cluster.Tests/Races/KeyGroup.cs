namespace Kv.Cluster.Tests.Races;

/// <summary>The adjacent keys of one writer. The range from Start to End has no others.</summary>
internal sealed class KeyGroup(string name, int count)
{
    public string Start => $"{name}/";

    public string End => $"{name}0";

    public IReadOnlyList<KeyStates> Keys { get; } =
        [.. Enumerable.Range(0, count).Select(i => new KeyStates($"{name}/{i}"))];

    public string[] Names => [.. Keys.Select(static key => key.Key)];

    /// <summary>The value of each key by a scan, which must return only these keys, once and in order.</summary>
    public string?[] ValuesOf(IEnumerable<(string Key, string Value)> scanned, bool reverse)
    {
        (string Key, string Value)[] rows = [.. reverse ? scanned.Reverse() : scanned];
        string[] found = [.. rows.Select(static row => row.Key)];
        Assert.Equal(Names.Intersect(found), found);
        return [.. Names.Select(key => rows.FirstOrDefault(row => row.Key == key).Value)];
    }
}
