namespace Kv.Cluster.Tests.Overload;

/// <summary>All loads, each with the readers that matter for it.</summary>
internal static class OverloadCases
{
    public static IReadOnlyList<Load> Loads { get; } = [.. WriteLoads.All, .. CallLoads.All];

    /// <summary>KV_TEST_OVERLOAD keeps the cases whose name matches that regular expression.</summary>
    public static (Load Load, Reader Reader)[] All()
    {
        string wanted = Environment.GetEnvironmentVariable("KV_TEST_OVERLOAD") ?? "";
        return
        [
            .. from load in Loads
               from reader in load.HasAllReaders ? Enum.GetValues<Reader>() : [Reader.Quick]
               where System.Text.RegularExpressions.Regex.IsMatch(NameOf(load, reader), wanted)
               select (load, reader),
        ];
    }

    public static string NameOf(Load load, Reader reader) => $"{load.Call}, {load.Shape}, {reader}";
}
