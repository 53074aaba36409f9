using System.Diagnostics;
using System.IO.Compression;
using Kv.Cluster.Tests.Embedded;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Platforms;

/// <summary>
/// Runs the content of the kvctl package on the .NET runtime for Windows, under Wine. Its scripts become the Wine
/// process, so a signal to their process id reaches the program.
/// </summary>
internal sealed class Wine : IAsyncDisposable
{
    private static readonly string Dotnet = $"{Programs.RepositoryRoot}/artifacts/tools/windows/dotnet/dotnet.exe";

    private Wine(Workshop workshop) => Workshop = workshop;

    public Workshop Workshop { get; }

    /// <summary>The directory of kvctl.dll and kvserver.dll.</summary>
    public string Tool => Workshop["tool/tools/net10.0/any"];

    /// <summary>A script that is dotnet.exe.</summary>
    public string DotnetScript => Workshop["dotnet.sh"];

    public static async Task<Wine> OpenAsync()
    {
        OptionalTool.Require(
            File.Exists(
                "/usr/bin/wine") && File.Exists(Dotnet), "Wine or .NET for Windows is missing: eng/setup.sh --long");
        var wine = new Wine(await Workshop.OpenAsync());
        await ZipFile.ExtractToDirectoryAsync(
            Directory.GetFiles(Workshop.Feed, "kvctl.*").Single(), wine.Workshop["tool"]);

        // The server of Wine stays until the test's end kills it. The overrides keep Wine from downloading add-ons.
        // Its loader needs fixed addresses, which a randomized heap can take; setarch turns that off.
        await wine.Workshop.RunAsync($"""
            cat >variables <<'END'
            export WINEPREFIX='{wine.Workshop["wine"]}' WINEDEBUG=-all LC_ALL=C.UTF-8
            export DOTNET_EnableWriteXorExecute=0
            unset DOTNET_ROOT DISPLAY KVSERVER_PATH
            END
            . ./variables
            mkdir wine
            wineserver -p &>wine.log
            WINEDLLOVERRIDES='mscoree=;mshtml=' wine winecfg -v win10 &>wine.log
            printf '%s\n' '#!/bin/sh' ". '$PWD/variables'" 'exec setarch -R wine "{Dotnet}" "$@"' >dotnet.sh
            printf '%s\n' '#!/bin/sh' 'test -e "$2.linux" && exec "{Programs.KvServer}" "$@"' \
              'exec "{wine.DotnetScript}" "{wine.Tool}/kvserver.dll" "$@"' >kvserver.sh
            chmod +x ./*.sh
            """);
        return wine;
    }

    /// <summary>From its next start on, the store is the Linux program, or else that for Windows.</summary>
    public static void UseLinux(LocalStoreProcess store, bool isLinux)
    {
        File.WriteAllText(store.DataFolder + ".linux", "");
        if (!isLinux)
        {
            File.Delete(store.DataFolder + ".linux");
        }
    }

    public TestCluster PrepareCluster(int stores, params string[] arguments) =>
        TestCluster.PrepareWith(Workshop["kvserver.sh"], stores, arguments);

    public Task<KvctlResult> KvctlAsync(IReadOnlyList<string> seeds, params string[] arguments) =>
        KvctlProcess.RunAsync(DotnetScript, seeds, input: [], [$"{Tool}/kvctl.dll", .. arguments]);

    public Task<(int ExitCode, string Output)> RunAsync(params string[] arguments) =>
        OwnProcess.RunAsync(new ProcessStartInfo(DotnetScript, arguments) { WorkingDirectory = Workshop[""] });

    public Process Start(params string[] arguments)
    {
        ProcessStartInfo start = OwnSession.Of(DotnetScript, arguments);
        start.WorkingDirectory = Workshop[""];
        start.RedirectStandardOutput = true;
        return TestScope.Start(start);
    }

    public async ValueTask DisposeAsync()
    {
        await Workshop.RunAsync(". ./variables; wineserver -k || true; wineserver -w");
        await Workshop.DisposeAsync();
    }
}
