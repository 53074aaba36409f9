namespace Kv.Os;

/// <summary>The POSIX names of each system's error numbers.</summary>
internal static class ErrorNames
{
    /// <summary>From asm-generic/errno.h.</summary>
    public static string OnLinux(int number) => number switch
    {
        11 => "EAGAIN",
        36 => "ENAMETOOLONG",
        37 => "ENOLCK",
        38 => "ENOSYS",
        39 => "ENOTEMPTY",
        40 => "ELOOP",
        95 => "EOPNOTSUPP",
        110 => "ETIMEDOUT",
        116 => "ESTALE",
        122 => "EDQUOT",
        _ => OnEveryUnix(number),
    };

    /// <summary>From XNU's bsd/sys/errno.h, in which 45 is ENOTSUP.</summary>
    public static string OnMac(int number) => number switch
    {
        35 => "EAGAIN",
        45 or 102 => "EOPNOTSUPP",
        60 => "ETIMEDOUT",
        62 => "ELOOP",
        63 => "ENAMETOOLONG",
        66 => "ENOTEMPTY",
        69 => "EDQUOT",
        70 => "ESTALE",
        77 => "ENOLCK",
        78 => "ENOSYS",
        _ => OnEveryUnix(number),
    };

    /// <summary>From winerror.h.</summary>
    public static string OnWindows(int number) => number switch
    {
        1 or 50 => "EOPNOTSUPP", // ERROR_INVALID_FUNCTION, ERROR_NOT_SUPPORTED
        2 or 3 => "ENOENT", // ERROR_FILE_NOT_FOUND, ERROR_PATH_NOT_FOUND
        4 => "EMFILE", // ERROR_TOO_MANY_OPEN_FILES
        5 => "EACCES", // ERROR_ACCESS_DENIED
        6 => "EBADF", // ERROR_INVALID_HANDLE
        8 => "ENOMEM", // ERROR_NOT_ENOUGH_MEMORY
        17 => "EXDEV", // ERROR_NOT_SAME_DEVICE
        19 => "EROFS", // ERROR_WRITE_PROTECT
        23 or 1117 or 1392 => "EIO", // ERROR_CRC, ERROR_IO_DEVICE, ERROR_FILE_CORRUPT
        32 => "EBUSY", // ERROR_SHARING_VIOLATION
        33 => "EAGAIN", // ERROR_LOCK_VIOLATION
        39 or 112 => "ENOSPC", // ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL
        80 or 183 => "EEXIST", // ERROR_FILE_EXISTS, ERROR_ALREADY_EXISTS
        87 or 123 => "EINVAL", // ERROR_INVALID_PARAMETER, ERROR_INVALID_NAME
        109 or 232 => "EPIPE", // ERROR_BROKEN_PIPE, ERROR_NO_DATA
        145 => "ENOTEMPTY", // ERROR_DIR_NOT_EMPTY
        206 => "ENAMETOOLONG", // ERROR_FILENAME_EXCED_RANGE
        267 => "ENOTDIR", // ERROR_DIRECTORY
        1295 => "EDQUOT", // ERROR_DISK_QUOTA_EXCEEDED
        _ => $"Windows error {number}",
    };

    private static string OnEveryUnix(int number) => number switch
    {
        1 => "EPERM",
        2 => "ENOENT",
        4 => "EINTR",
        5 => "EIO",
        6 => "ENXIO",
        9 => "EBADF",
        12 => "ENOMEM",
        13 => "EACCES",
        16 => "EBUSY",
        17 => "EEXIST",
        18 => "EXDEV",
        20 => "ENOTDIR",
        21 => "EISDIR",
        22 => "EINVAL",
        23 => "ENFILE",
        24 => "EMFILE",
        26 => "ETXTBSY",
        27 => "EFBIG",
        28 => "ENOSPC",
        30 => "EROFS",
        32 => "EPIPE",
        _ => $"errno {number}",
    };
}
