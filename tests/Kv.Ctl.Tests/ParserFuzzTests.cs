using System.Diagnostics;
using System.IO.Compression;
using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Ctl.Tests.Backup;
using Kv.Ctl.Tests.Fakes;
using Kv.Engine.Files;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Rpc.Tls;

namespace Kv.Ctl.Tests;

/// <summary>
/// Valid inputs, mutated at random: each gives a result or a clear error, in bounded time and memory.
/// </summary>
[Soak]
public sealed class ParserFuzzTests(ITestOutputHelper output) : IDisposable
{
    private const long AllocatedBytesMax = 128 << 20;

    private static readonly string[] Fragments =
    [
        "\"", "\\", "\\ud800", "{", "}", "[", "]", ",", ":", " ", "\t", "\n", "\r", "\0", "0x", "b64:", "text:",
        "null", "-1", "1e999", "9223372036854775807",
        "99999999999999999999", "0001-01-01T00:00:00+14:00", "-----", "\ufeff",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-fuzz-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public Task Import()
    {
        byte[] lines = Encoding.UTF8.GetBytes("""
            {"key":"a","value":"0x00ff","expires":"2090-01-31T12:00:00Z","sequence":3}
            {"key":"YQ==","key_encoding":"base64","value":"text:0x"}

            """);
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(lines);
        }

        return FuzzAsync(
            [
                lines, packed.ToArray(),
                [0xff, 0xfe, .. Encoding.Unicode.GetBytes("sep=;\r\nvalue;key\r\n\"1\"\"\";a\r\n")],
                "[\n{\"key\":\"a\",\"flags\":0,\"value\":\"YQ==\"},\n{\"key\":\"b\",\"value\":\"\"}]"u8.ToArray(),
                "key, value\na, \"1,\n2\"\nb, 2\n"u8.ToArray(),
            ],
            input => RunAsync(input, "import", "-", "--concurrency", "1"));
    }

    [Fact]
    public Task Txn() => FuzzAsync(
        ["# all\nabsent a\nput 0x61 b c\nadd n -5\nappend b64:YQ== text:x\nvalue a b cx\ndelete\tz\n"u8.ToArray()],
        input => RunAsync(input, "txn", "-"));

    [Fact]
    public async Task Pem()
    {
        Assert.Equal(0, (await new CtlRun().RunAsync("cert", "ca", "--dir", _folder)).ExitCode);
        byte[] both = [.. Directory.GetFiles(_folder).Order(StringComparer.Ordinal).SelectMany(File.ReadAllBytes)];
        string path = Path.Combine(_folder, "fuzzed.pem");
        await FuzzAsync([both], async input =>
        {
            await File.WriteAllBytesAsync(path, input, TestContext.Current.CancellationToken);
            Assert.True(
                Record.Exception(() => new CertificateFiles(new CertificatePaths(path, path), TimeProvider.System))
                    is var error && error is null or InvalidDataException,
                error?.ToString());
        });
    }

    [Fact]
    public async Task BackupFiles()
    {
        string backup = Path.Combine(_folder, "backup");
        new SampleBackup(seed: 1, rowCount: 12).Write(new PosixFileSystem(), backup);
        string[] paths = Directory.GetFiles(backup);
        byte[][] files = [.. paths.Select(File.ReadAllBytes)];
        foreach ((string path, byte[] whole) in paths.Zip(files))
        {
            await FuzzAsync(
                [whole],
                async input =>
                {
                    await File.WriteAllBytesAsync(path, input, TestContext.Current.CancellationToken);
                    await RunAsync([], "backup", "verify", backup);
                },
                parts: paths.Length);
            await File.WriteAllBytesAsync(path, whole, TestContext.Current.CancellationToken);
        }
    }

    [Fact]
    public Task LogEntries()
    {
        Mutation[] mutations =
        [
            .. Enum.GetValues<MutationKind>().Where(static kind => kind != MutationKind.DeleteRange).Select(kind =>
                new Mutation { Kind = kind, Value = ByteString.CopyFromUtf8("v"), Expected = new() { Revision = 7 } }),
        ];
        List<byte[]> keys = [.. mutations.Select(static _ => (byte[])[2, 1])];
        var identity = new CommandIdentity(new SessionId(1, 2), 3, 4, 1);
        var step =
            new CommandStep { Kind = StepKind.Hold, Transaction = new(new SessionId(1, 2), 3, 4), Anchor = [2, 1] };
        byte[] write = EntryCodec.EncodeWrite(identity, keys, mutations);
        byte[] entry = EntryCodec.EncodeEntry(1, 2, [write, EntryCodec.EncodeStep(identity, step, keys, mutations)]);
        return FuzzAsync([entry], static input =>
        {
            Exception? error = Record.Exception(() => ReadAll(input));
            Assert.True(error is null or MalformedDataException or UnknownCommandException, error?.ToString());
            return Task.CompletedTask;
        });
    }

    private static void ReadAll(byte[] entry)
    {
        var reader = new EntryReader(entry);
        while (reader.TryRead(out CommandReader command))
        {
            while (command.TryRead(out CommandMutation _))
            {
            }
        }
    }

    private static async Task RunAsync(byte[] input, params string[] args)
    {
        CtlResult result = await new CtlRun { Input = input }.RunAsync(args);
        Assert.True(
            result.ExitCode == 0
                || (result.Error.Length > 0 && !result.Error.Contains("a defect", StringComparison.Ordinal)),
            result.Error);
    }

    private static byte[] Mutate(byte[] input, DeterministicRandom random)
    {
        int start = random.Next(input.Length + 1);
        int end = Math.Min(input.Length, start + (random.Chance(0.8) ? random.Next(3) : random.Next(input.Length + 1)));
        byte[] inserted = random.Next(5) switch
        {
            0 => [],
            1 => Encoding.UTF8.GetBytes(Fragments[random.Next(Fragments.Length)]),
            2 => [.. Enumerable.Repeat(input[start..end].Take(8), random.Next(300)).SelectMany(static part => part)],
            _ => [.. input[start..end].Select(_ => (byte)(random.Chance(0.3) ? 255 : random.Next(256)))],
        };
        return [.. input.AsSpan(..start), .. inserted, .. input.AsSpan(end..)];
    }

    private async Task FuzzAsync(byte[][] samples, Func<byte[], Task> parse, int parts = 1)
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        TimeSpan time = TimeSpan.FromSeconds(TestVariables.Number("KV_TEST_FUZZ_SECONDS", 600)) / parts;
        byte[] input = [];
        long count = 0;
        TestScope.Current.OnFailure("the input", () => Convert.ToHexString(input));
        for (var watch = Stopwatch.StartNew(); watch.Elapsed is var start && start < time; count++)
        {
            input = Enumerable.Range(0, random.Next(1, 5))
                .Aggregate(samples[random.Next(samples.Length)], (bytes, _) => Mutate(bytes, random));
            long allocated = GC.GetTotalAllocatedBytes();

            await parse(input);

            Assert.InRange(GC.GetTotalAllocatedBytes() - allocated, 0, AllocatedBytesMax);
            Assert.InRange((watch.Elapsed - start).TotalSeconds, 0, 10);
        }

        output.WriteLine($"{count} inputs");
    }
}
