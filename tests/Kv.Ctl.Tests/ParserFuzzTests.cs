using System.Buffers.Text;
using System.IO.Compression;
using System.Text;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Ctl.Access;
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
[Seeded]
public sealed class ParserFuzzTests : IDisposable
{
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
            input => RunAsync(input, "import", "-", "--concurrency", "1", "--notation", "kvctl"));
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
        mutations[^1].EndKey = ByteString.CopyFrom(2);
        byte[] write = EntryCodec.EncodeWrite(identity, keys[..^1], mutations[..^1]);
        byte[] entry = EntryCodec.EncodeEntry(1, 2, [write, EntryCodec.EncodeStep(identity, step, keys, mutations)]);
        return FuzzAsync([entry], static input =>
        {
            Exception? error = Record.Exception(() => ReadAll(input));
            Assert.True(error is null or MalformedDataException or UnknownCommandException, error?.ToString());
            return Task.CompletedTask;
        });
    }

    [Fact]
    public Task WatchCursors()
    {
        var steps = new ChangesResponse();
        steps.Steps.Add(new RevisionStep { Revision = 7 });
        steps.Steps.Add(new RevisionStep { StartKey = ByteString.CopyFromUtf8("m"), Revision = 300 });
        byte[] cursor = [1, .. new byte[sizeof(ulong)], .. steps.ToByteArray()];
        Assert.Equal(Sealed(cursor), KvCursor.Parse(Sealed(cursor)).ToString());
        return Fuzzer.RunAsync([cursor, Encoding.Latin1.GetBytes(Sealed(cursor))], static input =>
        {
            foreach (string text in (string[])[Sealed(input), Encoding.Latin1.GetString(input)])
            {
                string? parsed = null;
                if (Record.Exception(() => parsed = KvCursor.Parse(text).ToString()) is { } error)
                {
                    Assert.Contains("watch cursor", Assert.IsType<FormatException>(error).Message);
                }
                else
                {
                    Assert.Equal(parsed, KvCursor.Parse(parsed!).ToString());
                }
            }
        });
    }

    [Fact]
    public Task ContinuationTokens()
    {
        var scan = new ScanOptions { Start = "f"u8.ToArray(), End = "p"u8.ToArray() };
        byte[] token = [1, .. "key"u8];
        Assert.Equal(Sealed(token), PageToken.After("key"u8, reverse: false));
        return Fuzzer.RunAsync([token, Encoding.Latin1.GetBytes(Sealed(token))], input =>
        {
            foreach (string text in (string[])[Sealed(input), Encoding.Latin1.GetString(input)])
            {
                ScanOptions? rest = null;
                if (Record.Exception(() => rest = PageToken.Continue(scan, text)) is { } error)
                {
                    Assert.IsType<KvInvalidRequestException>(error);
                }
                else if (rest is not null)
                {
                    // No token widens the scan.
                    Assert.InRange(rest.Start.Span[0], (byte)'f', (byte)'o');
                    Assert.Equal(scan.End.ToArray(), rest.End.ToArray());
                }
            }
        });
    }

    [Fact]
    public Task PolicyFiles()
    {
        byte[] policy = """
            {"roles":{"r":{"grants":[{"right":"write","prefix":"0x61ff"},{"right":"read","start":"b64:YQ==","end":"z"},
            {"right":"view"}],"audit":true}},"users":{"u":{"roles":["r"],"certificates":["c"],"watches":3}}}
            """u8.ToArray();
        string path = Path.Combine(_folder, "policy.json");
        Assert.Equal(3, Read(policy).Roles[0].Grants.Count);
        Assert.Throws<CtlException>(() => Read([.. """{"kvstore_backup":1,"ac\ud800ess":{}}"""u8]));
        return Fuzzer.RunAsync([policy, [.. """{"kvstore_backup":1,"access":"""u8, .. policy, (byte)'}']], input =>
        {
            AccessPolicy? read = null;
            if (Record.Exception(() => read = Read(input)) is { } error)
            {
                Assert.True(error is CtlException, error.ToString());
            }
            else
            {
                Assert.Equal(read, Read(Encoding.UTF8.GetBytes(PolicyFile.Write(read!))));
            }
        });

        AccessPolicy Read(byte[] bytes)
        {
            File.Delete(path);
            File.WriteAllBytes(path, bytes);
            return PolicyFile.Read(path, _ => { });
        }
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

    private static Task FuzzAsync(byte[][] samples, Func<byte[], Task> parse, int parts = 1) =>
        Fuzzer.RunAsync(samples, count: 60 / parts, parse, parts);

    /// <summary>The text of a cursor or a token. With a right checksum, the input reaches the code after it.</summary>
    private static string Sealed(byte[] bytes) =>
        Base64Url.EncodeToString([.. bytes, .. BitConverter.GetBytes(Crc32C.Compute(bytes))]);
}
