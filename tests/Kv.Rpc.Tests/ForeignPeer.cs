using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Grpc.Health.V1;
using Grpc.Reflection.V1;
using Kv.Rpc.Tests.Proto;
using Alpha = Grpc.Reflection.V1Alpha;

namespace Kv.Rpc.Tests;

/// <summary>A process of another language that makes or answers calls with that language's own gRPC.</summary>
internal sealed class ForeignPeer : IDisposable
{
    /// <summary>Where eng/setup.sh puts the packages of js/package.json.</summary>
    private static readonly string JsPackages = Path.GetFullPath(
        Path.Combine(AppContext.BaseDirectory, "../../../../../artifacts/js/node_modules"));

    private static readonly Lazy<string?> Python = new(
        static () => Find(["/usr/bin/python3", "python3"], "-c", "import grpc, google.protobuf"));

    private static readonly Lazy<string?> Js = new(
        static () => Find(["node"], "-e", "require('@grpc/grpc-js'); require('protobufjs/ext/descriptor')"));

    private readonly Process _process;

    private ForeignPeer(Process process) => _process = process;

    /// <summary>Why no python peer can be started; null when one can.</summary>
    public static string? PythonMissing => Python.Value is null
        ? "no python3 here can import grpc and google.protobuf (Debian: python3-grpcio, python3-protobuf)"
        : null;

    /// <summary>The same for Node.js.</summary>
    public static string? JsMissing => Js.Value is null
        ? $"no node here finds @grpc/grpc-js in {JsPackages} (eng/setup.sh puts it there)"
        : null;

    public static Task<ForeignPeer> StartPythonAsync(string script) =>
        StartAsync(Python.Value!, Path.Combine(AppContext.BaseDirectory, "python", script));

    public static Task<ForeignPeer> StartJsAsync(string script) =>
        StartAsync(Js.Value!, Path.Combine(AppContext.BaseDirectory, "js", script));

    public async Task<string> AskAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        await _process.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
        return await ReadLineAsync();
    }

    public async Task<string> ReadLineAsync()
    {
        CancellationToken limit = TestContext.Current.CancellationToken;
        if (await _process.StandardOutput.ReadLineAsync(limit) is { } line)
        {
            return line;
        }

        string errors = await _process.StandardError.ReadToEndAsync(limit);
        throw new InvalidOperationException($"the foreign peer ended: {errors}");
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private static async Task<ForeignPeer> StartAsync(string program, string script)
    {
        Process process = Start(program, script);
        ForeignPeer peer = new(process);
        string[] descriptors =
        [
            EchoReflection.Descriptor.SerializedData.ToBase64(),
            HealthReflection.Descriptor.SerializedData.ToBase64(),
            ReflectionReflection.Descriptor.SerializedData.ToBase64(),
            Alpha.ReflectionReflection.Descriptor.SerializedData.ToBase64(),
        ];
        await process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(descriptors));
        await process.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
        return peer;
    }

    /// <summary>The first of the programs that is there and runs the trial.</summary>
    private static string? Find(string[] candidates, params string[] trial)
    {
        foreach (string candidate in candidates)
        {
            try
            {
                using Process process = Start(candidate, trial);
                process.StandardInput.Close();
                process.WaitForExit();
                if (process.ExitCode == 0)
                {
                    return candidate;
                }
            }
            catch (Exception e) when (e is Win32Exception or InvalidOperationException)
            {
                // No such program.
            }
        }

        return null;
    }

    private static Process Start(string program, params string[] arguments)
    {
        ProcessStartInfo info = new(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Proxies of the environment are not for loopback, and grpc says too much about forks.
        info.Environment["no_proxy"] = "*";
        info.Environment["GRPC_VERBOSITY"] = "NONE";
        info.Environment["PYTHONDONTWRITEBYTECODE"] = "1";
        info.Environment["NODE_PATH"] = JsPackages;
        return TestScope.Start(info);
    }
}
