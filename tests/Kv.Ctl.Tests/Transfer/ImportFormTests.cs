using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Kv.Ctl.Tests.Fakes;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Tests.Transfer;

/// <summary>Import takes rows in the forms that people have them in, whole or not at all.</summary>
public sealed class ImportFormTests : IDisposable
{
    private static readonly (string Key, string Value)[] People =
    [
        ("a/1", "grüße 🙂"), ("a/2", "one, \"two\"; three"), ("a/3", "two\nlines"), ("a/4", ""), ("a/5", "-3.5"),
        ("a/6", " blanks "), ("a/7", "null"),
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-forms-").FullName;
    private readonly CtlRun _ctl = new();

    public static TheoryData<string> Forms() =>
    [
        Lines("\n"), Lines("\r\n"), Lines("\r"), Lines("\n").TrimEnd(), "\n \n" + Lines("\n\n"),
        JsonSerializer.Serialize(Objects()), JsonSerializer.Serialize(Objects(), Indented),
        "\n[" + Lines(",").TrimEnd(',') + "\n]\n",
        string.Join('\n', Objects().Select(static row => JsonSerializer.Serialize(row, Indented))),
        "key,value\n" + Csv(',', "\n"), "\"Key\";\"Value\"\r\n" + Csv(';', "\r\n"),
        "\"KEY\"\t\"VALUE\"\r" + Csv('\t', "\r"),
        "sep=;\r\nkey;value\r\n" + Csv(';', "\r\n") + ";\r\n;\r\n", "\nkey,value,,\n" + Csv(',', ",,\n"),
    ];

    private static JsonSerializerOptions Indented { get; } = new() { WriteIndented = true };

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Each as UTF-8 with and without a byte-order mark, as UTF-16, packed, and by a pipe.</summary>
    [Theory]
    [MemberData(nameof(Forms))]
    public async Task Import_RowsOfPeople_AreTheSameInEveryForm(string text)
    {
        byte[][] saved =
        [
            Encoding.UTF8.GetBytes(text), Encoding.UTF8.GetBytes("\ufeff" + text),
            Encoding.Unicode.GetBytes("\ufeff" + text), Encoding.BigEndianUnicode.GetBytes("\ufeff" + text),
        ];
        foreach (byte[] input in saved.Concat(saved.Select(Pack)))
        {
            await AssertRowsAsync(await RunAsync(input, "import", Write(input)), People);
            await AssertRowsAsync(await RunAsync(input, "import", "-"), People);
        }
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task Import_Utf16WithoutAMark_PutsNothing(string text)
    {
        foreach (Encoding encoding in (Encoding[])[Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            (await RunAsync([], "import", Write(encoding.GetBytes(text)))).FailedWith(1, "rows", "byte-order mark");
            Assert.Equal(0, _ctl.Data.Count);
        }
    }

    [Theory]
    [InlineData("utf-8", "FC")]
    [InlineData("utf-16", "00D8")]
    [InlineData("utf-16BE", "D800")]
    public async Task Import_InvalidBytesAfterAMark_AreNotReplaced(string name, string invalid)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] input =
        [
            .. encoding.GetBytes("\ufeff{\"key\":\"a\",\"value\":\""), .. Convert.FromHexString(invalid),
            .. encoding.GetBytes("\"}\n"),
        ];

        CtlResult result = await RunAsync([], "import", Write(input));

        Assert.Equal((1, 0), (result.ExitCode, _ctl.Data.Count));
        Assert.Matches("rows(:| is corrupt .* line )1: ", result.Error);
    }

    [Fact]
    public async Task Import_GzipOfTwoParts_IsReadWholeOrNotAtAll()
    {
        byte[] first = Pack("key,value\na,1\n"u8.ToArray());
        byte[] whole = [.. first, .. Pack("b,2\n"u8.ToArray())];
        IEnumerable<byte[]> truncated = Enumerable.Range(2, whole.Length - 2)
            .Where(length => length != first.Length).Select(length => whole[..length]);

        // The second member's header, and its checksum.
        IEnumerable<byte[]> corrupt = new[] { first.Length, whole.Length - 8 }
            .Select(at => (byte[])[.. whole[..at], (byte)~whole[at], .. whole[(at + 1)..]]);
        foreach (byte[] input in truncated.Concat(corrupt))
        {
            (await RunAsync([], "import", Write(input))).FailedWith(1, "rows is corrupt or truncated");
            Assert.Equal(0, _ctl.Data.Count);
        }

        await AssertRowsAsync(await RunAsync([], "import", Write(whole)), ("a", "1"), ("b", "2"));
    }

    [Fact]
    public async Task Text_ThatComesByteByByte_IsStillDecompressedAndConverted()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using var pipe = new ChunkedStream(Pack(Encoding.Unicode.GetBytes("\ufeffgrüße 🙂")), chunkBytes: 1);
        await using ImportText text = await ImportText.OpenAsync(pipe, token);

        Assert.Equal("grüße 🙂", await new StreamReader(text).ReadToEndAsync(token));
    }

    [Fact]
    public async Task Import_RepeatedKeysInBatches_KeepTheirLastValues()
    {
        byte[] input = Encoding.UTF8.GetBytes(
            "key,value\n" + string.Concat(Enumerable.Range(0, 5_000).Select(static i => $"k{i / 5:000},{i}\n")));

        _ctl.Data.BeforePut = (_, _) => SlowUntilABatchFormsAsync();

        await AssertRowsAsync(
            await RunAsync(input, "import", Write(input)),
            [.. Enumerable.Range(0, 1_000).Select(static key => ($"k{key:000}", $"{(5 * key) + 4}"))]);
        Assert.InRange(_ctl.Data.LargestBatch, 2, 128);
    }

    [Fact]
    public async Task Import_BatchInDoubt_IsRetriedAsASinglePutIs()
    {
        byte[] input = Encoding.UTF8.GetBytes(
            "key,value\n" + string.Concat(Enumerable.Range(0, 5_000).Select(static i => $"k,{i}\n")));
        int putsSinceTheBatch = 0;
        _ctl.Data.BeforePut = (_, _) => _ctl.Data.LargestBatch > 0 && ++putsSinceTheBatch == 1
            ? throw new Client.KvUndeterminedException("no response")
            : SlowUntilABatchFormsAsync();

        CtlResult result = await RunAsync(input, "import", Write(input));

        Assert.True(putsSinceTheBatch > 1);
        await AssertRowsAsync(result, ("k", "4999"));
    }

    [Fact]
    public async Task Import_PutTimesOutWhileOtherRowsAreTaken_IsRetried()
    {
        // Rows of this size are put alone.
        string value = new('v', 140_000);
        byte[] input = Encoding.UTF8.GetBytes($"key,value\na,{value}\nb,{value}\nb,{value}\n");
        var begun = new TaskCompletionSource();
        var taken = new TaskCompletionSource();
        int putsOfB = 0;
        _ctl.Data.BeforePut = async (key, _) =>
        {
            if (key.ToArray() is [(byte)'b'])
            {
                await begun.Task;
                if (++putsOfB == 2)
                {
                    taken.SetResult();
                }
            }
            else if (begun.TrySetResult())
            {
                await taken.Task;
                throw new Client.KvTimeoutException("the user is over the limit");
            }
        };

        await AssertRowsAsync(await RunAsync(input, "import", Write(input)), ("a", value), ("b", value));
    }

    /// <summary>What 'consul kv export' writes: its values are base64.</summary>
    [Fact]
    public async Task Import_ExportOfConsul_PutsItsValues()
    {
        const string Text = """
            [
            	{ "key": "app/port", "flags": 0, "value": "ODA4MA==" },
            	{ "key": "app/empty", "flags": 42, "value": "" }
            ]
            """;

        CtlResult result = await RunAsync([], "import", Write(Encoding.UTF8.GetBytes(Text)));

        await AssertRowsAsync(result, ("app/empty", ""), ("app/port", "8080"));
    }

    [Theory]
    [InlineData("""[{"key":"a","value":"1"},{"key":"b","value":"2"}""", "array does not end")]
    [InlineData("""[{"key":"a","value":"1"},{"key":"b","val""", "does not end")]
    [InlineData("key,value\na,1\nb,\"2\n", "quoted field does not end")]
    [InlineData("key,value,ttl\na,1,60\n", "column 'ttl'")]
    [InlineData("key\n1\n", "no format that import reads")]
    [InlineData("a,1\nb,2\n", "no format that import reads")]
    [InlineData("<rows><row/></rows>", "no format that import reads")]
    public async Task Import_FileThatIsNotWholeOrNotKnown_PutsNothing(string text, string reason)
    {
        CtlResult result = await RunAsync([], "import", Write(Encoding.UTF8.GetBytes(text)));

        result.FailedWith(1, "rows", reason);
        Assert.Equal(0, _ctl.Data.Count);
    }

    [Fact]
    public async Task Import_FileThatIsDamagedFurtherOn_PutsNothing()
    {
        byte[] packed = Pack(Encoding.UTF8.GetBytes(Lines("\n")));

        (await RunAsync([], "import", Write(packed[..^9]))).FailedWith(1, "rows", "truncated");
        Assert.Equal(0, _ctl.Data.Count);
        byte[] ofAnotherCodePage = [.. "key,value\na,1\nb,gr"u8, 0xfc, .. "n\n"u8];
        (await RunAsync([], "import", Write(ofAnotherCodePage))).FailedWith(1, "rows:3", "UTF-8");
        Assert.Equal(0, _ctl.Data.Count);
    }

    [Fact]
    public async Task Import_BadRowsOfAnArray_AreNamedByTheirLines()
    {
        const string Text = """
            [
              {"key":"a","value":"1"}, 5,
              {
                "key": "b", "value": {"deep": ["}"]}
              },
              {"key":"c","value":"3"}
            ]
            """;

        CtlResult result = await RunAsync([], "import", Write(Encoding.UTF8.GetBytes(Text)));

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("rows:2: it is not an object", result.Error, StringComparison.Ordinal);
        Assert.Contains("rows:3: \"value\" is not a string", result.Error, StringComparison.Ordinal);
        Assert.Equal(["a", "c"], _ctl.Data.Rows().Select(static row => Encoding.UTF8.GetString(row.Key)));
    }

    [Fact]
    public async Task Import_BadRowsOfCsv_AreNamedByTheirLines()
    {
        CtlResult result = await RunAsync([], "import", Write("key,value\na,1,2\nb\nc,3\n"u8.ToArray()));

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("rows:2: it has more columns", result.Error, StringComparison.Ordinal);
        Assert.Contains("rows:3: it has 1 columns, and no 'value'", result.Error, StringComparison.Ordinal);
        Assert.Equal(["c"], _ctl.Data.Rows().Select(static row => Encoding.UTF8.GetString(row.Key)));
    }

    /// <summary>Stopped anywhere and resumed, also when it was saved in another way meanwhile and has grown.</summary>
    [Fact]
    public async Task Import_ArrayThatHasGrown_IsResumedBehindItsLastRow()
    {
        string checkpoint = Path.Combine(_folder, "checkpoint");
        const string Rows = """[{"key":"a","value":"1"},{"key":"b","value":"2"}""";
        byte[] first = Encoding.UTF8.GetBytes(Rows + "]");
        byte[] grown = Encoding.UTF8.GetBytes(Rows + """,{"key":"c","value":"3"}]""");
        Assert.Equal(0, (await RunAsync([], "import", Write(first), "--resume", checkpoint)).ExitCode);

        CtlResult result = await RunAsync([], "import", Write(Pack(grown)), "--resume", checkpoint);

        Assert.Equal("", result.Error);
        Assert.Equal(["a", "b", "c"], _ctl.Data.Acknowledged.Select(Encoding.UTF8.GetString).Order());
    }

    private static IEnumerable<Dictionary<string, string>> Objects() =>
        People.Select(static row => new Dictionary<string, string> { ["key"] = row.Key, ["value"] = row.Value });

    private static string Lines(string end) =>
        string.Concat(Objects().Select(row => JsonSerializer.Serialize(row) + end));

    private static string Csv(char delimiter, string end) => string.Concat(People.Select(
        row => $"{row.Key}{delimiter}\"{row.Value.Replace("\"", "\"\"", StringComparison.Ordinal)}\"{end}"));

    private static byte[] Pack(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionMode.Compress))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }

    private string Write(byte[] bytes)
    {
        string path = Path.Combine(_folder, "rows");
        File.WriteAllBytes(path, bytes);
        return path;
    }

    private Task<CtlResult> RunAsync(byte[] input, params string[] args)
    {
        _ctl.Input = input;
        return _ctl.RunAsync(args);
    }

    private ValueTask SlowUntilABatchFormsAsync() =>
        new(Task.Delay(_ctl.Data.LargestBatch == 0 ? 5 : 0, TestContext.Current.CancellationToken));

    private async Task AssertRowsAsync(CtlResult result, params (string Key, string Value)[] rows)
    {
        Assert.Equal("", result.Error);
        Assert.Equal(0, result.ExitCode);
        Assert.Equal(
            rows,
            _ctl.Data.Rows().Select(
                static row => (Encoding.UTF8.GetString(row.Key), Encoding.UTF8.GetString(row.Value))));
        await _ctl.Data.DeleteRangeAsync(Kv.Recovery.Data.ScanRange.All, TestContext.Current.CancellationToken);
        Assert.Equal(0, _ctl.Data.Count);
    }
}
