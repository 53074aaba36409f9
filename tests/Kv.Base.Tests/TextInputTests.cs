using System.IO.Compression;
using System.Text;

namespace Kv.Base.Tests;

public sealed class TextInputTests
{
    private const string Text = "{\"key\":\"grüße 🙂\"}\r\nsecond\n";

    private static readonly Encoding[] Encodings =
    [
        new UTF8Encoding(false), Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32,
        new UTF32Encoding(bigEndian: true, byteOrderMark: true),
    ];

    public static TheoryData<int, bool, bool> Forms()
    {
        var forms = new TheoryData<int, bool, bool>();
        for (int encoding = 0; encoding < Encodings.Length; encoding++)
        {
            forms.Add(encoding, false, false);
            forms.Add(encoding, false, true);
            forms.Add(encoding, true, false);
            forms.Add(encoding, true, true);
        }

        return forms;
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void ReadAll_InEveryEncoding_GivesTheText(int encoding, bool isMarked, bool isPacked)
    {
        byte[] bytes = Encodings[encoding].GetBytes((isMarked ? "\ufeff" : "") + Text);
        bytes = isPacked ? Pack(bytes) : bytes;

        Assert.Equal(Text, Encoding.UTF8.GetString(TextInput.ReadAll(new SlowStream(bytes), bytesMax: 1000)));
    }

    /// <summary>Whoever keeps offsets into a file finds them again.</summary>
    [Fact]
    public void Open_PlainUtf8_ComesByteForByte()
    {
        byte[] bytes = [.. TextInput.Mark, .. Encoding.UTF8.GetBytes(Text), 0xff, 0xfe];
        using Stream text = TextInput.Open(new SlowStream(bytes));
        using var copy = new MemoryStream();
        text.CopyTo(copy);

        Assert.Equal(bytes, copy.ToArray());
    }

    [Fact]
    public void Open_PackedInSeveralParts_GivesAllOfThem()
    {
        byte[] first = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(0, 50_000).Select(i => $"{i * 7919}\n")));
        byte[] packed = [.. Pack(first), .. Pack("second"u8.ToArray())];

        Assert.Equal([.. first, .. "second"u8], TextInput.ReadAll(new MemoryStream(packed), first.Length + 6));
    }

    /// <summary>The framework alone takes such a file for a shorter one, and rows would be missing.</summary>
    [Fact]
    public void Open_PackedAndCutAnywhere_IsRefused()
    {
        string text = string.Concat(Enumerable.Range(0, 300).Select(i => $"{i * 31}\n"));
        byte[] packed = Pack(Encoding.UTF8.GetBytes(text));
        for (int length = 4; length < packed.Length; length++)
        {
            byte[] cut = packed[..length];
            InvalidDataException error = Assert.Throws<InvalidDataException>(
                () => TextInput.ReadAll(new MemoryStream(cut), bytesMax: 10_000_000));
            Assert.Contains("corrupt or truncated", error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void ReadAll_Utf16CutInACharacter_IsRefused()
    {
        byte[] bytes = Encoding.Unicode.GetBytes("\ufeff" + Text);

        Assert.Throws<InvalidDataException>(() => TextInput.ReadAll(new MemoryStream(bytes[..^1]), bytesMax: 1000));
    }

    [Theory]
    [InlineData("504b0304140006", "ZIP archive")]
    [InlineData("28b52ffd0458", "zstd")]
    [InlineData("fd377a585a0000", "xz")]
    [InlineData("425a683931415926", "bzip2")]
    [InlineData("7b22003132", "not text")]
    public void ReadAll_WhatIsNoText_IsRefusedByName(string start, string name)
    {
        byte[] bytes = [.. Convert.FromHexString(start), .. new byte[100]];

        InvalidDataException error = Assert.Throws<InvalidDataException>(
            () => TextInput.ReadAll(new MemoryStream(bytes), bytesMax: 1000));
        Assert.StartsWith("is ", error.Message, StringComparison.Ordinal);
        Assert.Contains(name, error.Message, StringComparison.Ordinal);
    }

    /// <summary>A packed file of a few kilobytes may hold gigabytes.</summary>
    [Fact]
    public void ReadAll_LongerThanAllowed_IsRefusedBeforeItIsHeld()
    {
        byte[] packed = Pack(new byte[50_000_000].Select(static _ => (byte)'x').ToArray());
        long before = GC.GetAllocatedBytesForCurrentThread();

        Assert.Throws<InvalidDataException>(() => TextInput.ReadAll(new MemoryStream(packed), bytesMax: 100_000));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2_000_000);
        Assert.Equal(3, TextInput.ReadAll(new MemoryStream("abc"u8.ToArray()), bytesMax: 3).Length);
        Assert.Throws<InvalidDataException>(() => TextInput.ReadAll(new MemoryStream("abcd"u8.ToArray()), bytesMax: 3));
    }

    [Theory]
    [InlineData("", new string[0])]
    [InlineData("a", new[] { "a" })]
    [InlineData("a\nb\n", new[] { "a", "b" })]
    [InlineData("a\r\n\r\nb\rc", new[] { "a", "", "b", "c" })]
    public void ReadLines_AnyLineEnd_PartsLines(string text, string[] expected) =>
        Assert.Equal(expected, TextInput.ReadLines(new MemoryStream(Encoding.UTF8.GetBytes(text)), bytesMax: 100));

    [Fact]
    public void ReadLines_AnotherCodePage_IsRefusedByItsLine()
    {
        byte[] bytes = [.. "plain\ngr"u8, 0xfc, .. "n\n"u8];

        Assert.Contains(
            "line 2",
            Assert.Throws<InvalidDataException>(() => TextInput.ReadLines(new MemoryStream(bytes), 100)).Message,
            StringComparison.Ordinal);
    }

    private static byte[] Pack(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionMode.Compress))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }

    /// <summary>Gives three bytes at a time, as a pipe may.</summary>
    private sealed class SlowStream(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, Math.Min(count, 3));

        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, 3)]);
    }
}
