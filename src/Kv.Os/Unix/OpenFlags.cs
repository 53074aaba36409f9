namespace Kv.Os;

/// <summary>The flags of <c>open</c> whose numbers differ between systems.</summary>
internal sealed record OpenFlags(int Create, int Exclusive, int Directory, int CloseOnExec)
{
    /// <summary>From asm-generic/fcntl.h.</summary>
    public static readonly OpenFlags LinuxX64 = new(Create: 0x40, Exclusive: 0x80, Directory: 0x1_0000, 0x8_0000);

    /// <summary>From arm64's asm/fcntl.h.</summary>
    public static readonly OpenFlags LinuxArm64 = LinuxX64 with { Directory = 0x4000 };

    /// <summary>From XNU's bsd/sys/fcntl.h.</summary>
    public static readonly OpenFlags Mac = new(Create: 0x200, Exclusive: 0x800, Directory: 0x10_0000, 0x100_0000);

    private const int ReadOnly = 0;
    private const int ReadWrite = 2;

    public int For(OpenMode mode) => CloseOnExec | mode switch
    {
        OpenMode.Read => ReadOnly,
        OpenMode.ReadWrite => ReadWrite,
        OpenMode.CreateNew => ReadWrite | Create | Exclusive,
        OpenMode.OpenOrCreate => ReadWrite | Create,
        OpenMode.Directory => ReadOnly | Directory,
        _ => throw new ArgumentOutOfRangeException(nameof(mode)),
    };
}
