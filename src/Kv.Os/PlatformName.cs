namespace Kv.Os;

/// <summary>A portable runtime identifier, such as linux-musl-x64, and the names of files on that platform.</summary>
public sealed record PlatformName(string Id)
{
    /// <summary>Whether RocksDB's package has a library for this platform.</summary>
    public bool HasStore => Id is "linux-x64" or "linux-arm64" or "linux-musl-x64" or "linux-musl-arm64"
        or "win-x64" or "osx-x64" or "osx-arm64";

    public string RocksDbFile =>
        IsOf("win") ? "rocksdb.dll"
        : IsOf("osx") ? "librocksdb.dylib"
        : IsOf("linux-musl") ? "librocksdb-musl.so"
        : "librocksdb.so";

    /// <summary>
    /// Where RocksDB's package has that file. It keeps the libraries for musl beside those for glibc.
    /// </summary>
    public string RocksDbDirectory =>
        Path.Combine("runtimes", Id.Replace("-musl", "", StringComparison.Ordinal), "native");

    /// <summary>The file name of a native program.</summary>
    public string ProgramFile(string name) => IsOf("win") ? name + ".exe" : name;

    public override string ToString() => Id;

    private bool IsOf(string system) => Id.StartsWith(system + "-", StringComparison.Ordinal);
}
