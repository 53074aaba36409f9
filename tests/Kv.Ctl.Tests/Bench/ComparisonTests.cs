using System.Diagnostics;

namespace Kv.Ctl.Tests.Bench;

/// <summary>The comparison script, with programs that report fixed figures.</summary>
[NeedsLinux("the comparison reads /proc")]
[Sweep]
public sealed class ComparisonTests : IDisposable
{
    private const string Figures = "\"P50Ms\":2,\"P99Ms\":9,\"CpuMicrosPerOperation\":50,\"ResidentMegabytes\":70";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv compare ");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Programs_AreComparedWithTheFirst_AndWhatTheyLeaveRunningIsEnded()
    {
        string slow = await ProgramAsync("slow", Writing($"{{\"Operations\":500,\"Seconds\":2,{Figures}}}"));
        string fast = await ProgramAsync(
            "fast",
            $"echo \"$1 $2 $4 $6 $8\" >'{_folder}/arguments'\nenv -i setsid sleep 600 & echo $! >'{_folder}/pid'\n"
                + Writing($"{{\"Operations\":1000,\"Seconds\":2,{Figures}}}"));

        (int exitCode, string output) = await CompareAsync(slow, fast);

        Assert.True(exitCode == 0, output);
        Assert.Matches(@"500 +2\.000 +0\.000 +50\.0 +70 +2\.00 +9\.00  command=.*fast", output);
        Assert.Equal("--kinds put 64 2 8\n", await File.ReadAllTextAsync($"{_folder}/arguments"));
        string left = $"/proc/{(await File.ReadAllTextAsync($"{_folder}/pid")).Trim()}";
        Assert.False(Directory.Exists(left), $"{left} still exists");
    }

    [Theory]
    [InlineData("nothing", "one line of JSON")]
    [InlineData("{\"Operations\":5}", "lacks the field 'Seconds'")]
    [InlineData("{\"Operations\":0,\"Seconds\":2," + Figures + "}", "above 0")]
    [InlineData(null, "exited with 3, without a result:\nno members")]
    public async Task ProgramWithoutAResult_IsNamedWithTheReason(string? line, string reason)
    {
        string wrong = await ProgramAsync("wrong", line is null ? "echo no members; exit 3" : Writing(line));

        (int exitCode, string output) = await CompareAsync(wrong);

        Assert.Equal(1, exitCode);
        Assert.Contains("/wrong", output);
        Assert.Contains(reason, output);
    }

    [Fact]
    public async Task CloudProfile_DelaysEverySync()
    {
        string syncing = await ProgramAsync(
            "syncing",
            $"""
            began=$(date +%s%N)
            sync $(yes . | head -20) && sync --data $(yes . | head -20) || exit 1
            [ $(($(date +%s%N) - began)) -ge 80000000 ] || exit 2
            {Writing($"{{\"Operations\":1,\"Seconds\":1,{Figures}}}")}
            """);

        (int exitCode, string output) = await CompareAsync("--cloud", syncing);

        Assert.SkipWhen(output.Contains("the kernel rejects"), "the profile needs seccomp of Linux 5.19");
        Assert.True(exitCode == 0, output);
    }

    private static string Writing(string line) => $"echo '{line}' >>\"${{10}}\"";

    private static Task<(int ExitCode, string Output)> CompareAsync(params string[] targets)
    {
        string[] options = ["--regions", "8", "--kinds", "put", "--callers", "64", "--rounds", "4"];
        string script = BenchFolder.PathOf("compare/run.sh");
        return OwnProcess.RunAsync(new ProcessStartInfo(script, [.. options, .. targets]));
    }

    private async Task<string> ProgramAsync(string name, string script)
    {
        string path = Path.Combine(_folder.FullName, name);
        await File.WriteAllTextAsync(path, $"#!/bin/sh\n{script}\n");
        await OwnProcess.RunAsync(new ProcessStartInfo("chmod", ["+x", path]));
        return $"command={path}";
    }
}
