using System.Diagnostics;
using Kv.Ctl.Tests.Fakes;
using Kv.Recovery.Data;

namespace Kv.Ctl.Tests.Commands;

public sealed class SilentInputTests
{
    [Theory]
    [InlineData("import -")]
    [InlineData("txn -")]
    [InlineData("put k -")]
    public async Task Command_IsInterrupted_WhileItWaitsForItsFirstByte(string line)
    {
        using var interrupt = new CancellationTokenSource();
        using var input = new SilentInput(interrupt);
        await using var data = new MemoryData();
        CtlEnvironment environment =
            CtlRun.Bare with { Input = input, OpenData = (_, _) => ValueTask.FromResult<IKvData>(data) };

        int exitCode = await CtlCommandLine.RunAsync(line.Split(' '), environment, interrupt.Token);

        Assert.Equal(ExitCode.Interrupted, exitCode);
    }

    [Fact]
    [NeedsLinux("mkfifo")]
    public async Task Put_IsInterrupted_WhileItsNamedPipeStaysOpen()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("kvctl-pipe-");
        string path = Path.Combine(folder.FullName, "value");
        await OwnProcess.RunAsync(new ProcessStartInfo("mkfifo", [path]));
        using var interrupt = new CancellationTokenSource();
        Task<int> put = Task.Run(() => CtlCommandLine.RunAsync(["put", "k", "-f", path], CtlRun.Bare, interrupt.Token));
        await using var writer = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, 0);

        // It is more than the pipe holds, so the command has begun to read.
        await writer.WriteAsync(new byte[1 << 20], TestContext.Current.CancellationToken);
        await interrupt.CancelAsync();

        Assert.Equal(ExitCode.Interrupted, await put);
        folder.Delete(recursive: true);
    }

    /// <summary>The user presses Ctrl-C during a read, which ignores that as the console's does.</summary>
    private sealed class SilentInput(CancellationTokenSource interrupt) : MemoryStream
    {
        public override bool CanSeek => false;

        public override int Read(Span<byte> buffer) => throw new InvalidOperationException("it would block for ever");

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override async Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken token)
        {
            await interrupt.CancelAsync();
            return await new TaskCompletionSource<int>().Task;
        }
    }
}
