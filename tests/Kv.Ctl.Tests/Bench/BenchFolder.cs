namespace Kv.Ctl.Tests.Bench;

internal static class BenchFolder
{
    public static string PathOf(string name)
    {
        DirectoryInfo root = new(AppContext.BaseDirectory);
        while (!File.Exists($"{root}/KvStore.sln"))
        {
            root = root.Parent!;
        }

        return $"{root}/bench/{name}";
    }
}
