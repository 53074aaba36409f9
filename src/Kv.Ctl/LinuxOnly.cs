namespace Kv.Ctl;

/// <summary>Stops the commands that need Linux on other systems, before they call it.</summary>
internal static class LinuxOnly
{
    public static void Require(string command)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw CtlException.Failure($"'{command}' needs Linux");
        }
    }
}
