using System.Diagnostics.CodeAnalysis;

namespace Kv.Harness;

/// <summary>Programs and libraries that only some tests need.</summary>
internal static class OptionalTool
{
    /// <summary>
    /// Skips the test with the reason if the tool is missing. With <c>CI=true</c> it fails the test, so that a broken
    /// installation cannot reduce the coverage unnoticed.
    /// </summary>
    public static void Require([DoesNotReturnIf(false)] bool isPresent, string? reason)
    {
        bool isOptional = Environment.GetEnvironmentVariable("CI") != "true";
        Assert.True(isPresent || isOptional, $"required with CI=true: {reason}");
        Assert.SkipUnless(isPresent, reason ?? "");
    }
}
