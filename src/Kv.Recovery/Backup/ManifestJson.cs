using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf.Collections;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>
/// A manifest as JSON. Its last property is a checksum of all text before that value, so that a changed manifest is
/// known.
/// </summary>
internal static class ManifestJson
{
    private const string FormatName = "kvstore_backup";

    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Indented = true,
        NewLine = "\n",
    };

    private static ReadOnlySpan<byte> ChecksumName => "manifest_checksum"u8;

    public static ReadOnlyMemory<byte> Write(BackupManifest manifest)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, WriterOptions))
        {
            json.WriteStartObject();
            bool isPart = manifest.Base is not null || manifest.Range is not null;
            json.WriteNumber(FormatName, isPart ? BackupFormat.PartVersion : BackupFormat.Version);
            json.WriteString("id", manifest.Id);
            json.WriteString("cluster", new ClusterId(manifest.ClusterId).ToString());
            json.WriteString("time", manifest.Time.ToUniversalTime());
            json.WriteBoolean("one_moment", manifest.IsOneMoment);
            json.WriteNumber("rows", manifest.RowCount);
            json.WriteNumber("bytes", manifest.Bytes);
            WritePart(json, manifest);
            WriteSite(json, manifest);
            WriteTexts(json, "settings", manifest.Settings);
            json.WriteStartObject("rules");
            json.WriteStartArray("spread_by");
            foreach (string label in manifest.Rules.SpreadBy)
            {
                json.WriteStringValue(label);
            }

            json.WriteEndArray();
            WriteTexts(json, "required", manifest.Rules.Required);
            WriteTexts(json, "leaders_prefer", manifest.Rules.LeadersPrefer);
            json.WriteEndObject();
            if (manifest.Access is not null || manifest.IsClosed)
            {
                json.WriteBoolean("closed", manifest.IsClosed);
            }

            if (manifest.Access is { } access)
            {
                json.WritePropertyName("access");
                JsonElement.Parse(access).WriteTo(json);
            }

            json.WriteStartArray("regions");
            foreach (BackupRegion region in manifest.Regions)
            {
                WriteRegion(json, region);
            }

            json.WriteEndArray();
            json.WritePropertyName(ChecksumName);
            json.Flush();
            uint checksum = Crc32C.Compute(text.WrittenSpan.TrimEnd((byte)' '));
            json.WriteStringValue(Hex(checksum));
            json.WriteEndObject();
        }

        text.Write("\n"u8);
        return text.WrittenMemory;
    }

    /// <exception cref="FormatException">It is no manifest, or was changed.</exception>
    /// <exception cref="NotSupportedException">It is of a newer format.</exception>
    public static BackupManifest Read(ReadOnlyMemory<byte> text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            JsonElement root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty(FormatName, out JsonElement format))
            {
                throw new FormatException("the file is not a backup manifest");
            }

            bool isUnchanged = IsUnchanged(text.Span);
            if (format.GetInt32() is var version and > BackupFormat.PartVersion)
            {
                // A newer format may have another checksum.
                throw new NotSupportedException(
                    $"the backup has format {version}, and this kvctl supports {BackupFormat.PartVersion}; use a "
                        + "newer kvctl"
                    + (isUnchanged ? "" : ", unless the file is corrupt: it does not match its checksum"));
            }

            return isUnchanged
                ? WithSite(ReadAll(root), root)
                : throw new FormatException("the file does not match its checksum");
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new FormatException("the file was truncated or changed: " + e.Message, e);
        }
    }

    private static void WritePart(Utf8JsonWriter json, BackupManifest manifest)
    {
        if (manifest.Base is { } full)
        {
            json.WriteStartObject("base");
            json.WriteString("id", full.Id);
            json.WriteString("checksum", Hex(full.Checksum));
            json.WriteString("path", full.Path);
            json.WriteEndObject();
        }

        if (manifest.Range is { } range)
        {
            json.WriteStartObject("range");
            json.WriteString("start", ByteText.Format(range.Start.Span, TextCarrier.Json));
            json.WriteString("end", ByteText.Format(range.End.Span, TextCarrier.Json));
            json.WriteEndObject();
        }
    }

    private static void WriteSite(Utf8JsonWriter json, BackupManifest manifest)
    {
        if (manifest.Partners.Count == 0)
        {
            return;
        }

        json.WriteStartObject("site");
        json.WriteNumber("term", manifest.Term);
        json.WriteStartArray("partners");
        foreach (ulong partner in manifest.Partners)
        {
            json.WriteStringValue(new ClusterId(partner).ToString());
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static BackupManifest WithSite(BackupManifest manifest, JsonElement root) =>
        !root.TryGetProperty("site", out JsonElement site) ? manifest : manifest with
        {
            Term = site.GetProperty("term").GetUInt64(),
            Partners =
            [
                .. site.GetProperty("partners").EnumerateArray().Select(static partner =>
                    ulong.Parse(partner.GetString()!, NumberStyles.HexNumber, CultureInfo.InvariantCulture)),
            ],
        };

    private static string Hex(uint checksum) => checksum.ToString("x8", CultureInfo.InvariantCulture);

    private static uint ReadHex(JsonElement element, string name) =>
        uint.Parse(Text(element, name), NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<KeyValuePair<string, string>> texts)
    {
        json.WriteStartObject(name);
        foreach ((string key, string value) in texts.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            json.WriteString(key, value);
        }

        json.WriteEndObject();
    }

    private static void WriteRegion(Utf8JsonWriter json, BackupRegion region)
    {
        json.WriteStartObject();
        json.WriteNumber("number", region.Number);
        json.WriteString("start", ByteText.Format(region.Start, TextCarrier.Json));
        json.WriteString("end", ByteText.Format(region.End, TextCarrier.Json));
        json.WriteNumber("revision", region.Revision);
        json.WriteString("time", region.Time.ToUniversalTime());
        json.WriteNumber("rows", region.RowCount);
        json.WriteNumber("bytes", region.Bytes);
        json.WriteNumber("file_bytes", region.FileBytes);
        json.WriteString("checksum", Hex(region.Checksum));
        if (region.DataVersion is { } version)
        {
            json.WriteString("data_version", version);
        }

        if (region.Whole is { } whole)
        {
            json.WriteStartObject("whole");
            json.WriteNumber("rows", whole.RowCount);
            json.WriteNumber("bytes", whole.Bytes);
            json.WriteString("digest", Hex(whole.Digest));
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    /// <summary>The checksum is compared as text: one bit turns a letter of it into its capital.</summary>
    private static bool IsUnchanged(ReadOnlySpan<byte> text)
    {
        int name = text.LastIndexOf(ChecksumName);
        int end = name < 0 ? -1 : name + ChecksumName.Length + "\":".Length;
        return end >= 0 && end <= text.Length && text[end..].TrimStart(" \""u8).StartsWith(
            Encoding.ASCII.GetBytes(Crc32C.Compute(text[..end]).ToString("x8", CultureInfo.InvariantCulture)));
    }

    private static BackupManifest ReadAll(JsonElement root)
    {
        JsonElement rules = root.GetProperty("rules");
        return new BackupManifest
        {
            Id = root.GetProperty("id").GetGuid(),
            ClusterId = ulong.Parse(Text(root, "cluster"), NumberStyles.HexNumber, CultureInfo.InvariantCulture),
            Time = root.GetProperty("time").GetDateTimeOffset(),
            IsOneMoment = root.GetProperty("one_moment").GetBoolean(),
            Settings = ReadTexts(root.GetProperty("settings"), new Dictionary<string, string>()),
            Rules = new Rules
            {
                SpreadBy =
                {
                    rules.GetProperty("spread_by").EnumerateArray().Select(static label => label.GetString()),
                },
                Required = { ReadTexts(rules.GetProperty("required"), new MapField<string, string>()) },
                LeadersPrefer = { ReadTexts(rules.GetProperty("leaders_prefer"), new MapField<string, string>()) },
            },
            Access = root.TryGetProperty("access", out JsonElement access) ? access.GetRawText() : null,
            IsClosed = root.TryGetProperty("closed", out JsonElement closed) && closed.GetBoolean(),
            Base = root.TryGetProperty("base", out JsonElement full)
                ? new BackupBase(full.GetProperty("id").GetGuid(), ReadHex(full, "checksum"), Text(full, "path"))
                : null,
            Range = root.TryGetProperty("range", out JsonElement range)
                ? new KvRange(ByteText.Parse(Text(range, "start")), ByteText.Parse(Text(range, "end")))
                : null,
            Checksum = ReadHex(root, "manifest_checksum"),
            Regions = [.. root.GetProperty("regions").EnumerateArray().Select(ReadRegion)],
        };
    }

    private static T ReadTexts<T>(JsonElement element, T texts) where T : IDictionary<string, string>
    {
        foreach (JsonProperty text in element.EnumerateObject())
        {
            texts[text.Name] = text.Value.GetString()!;
        }

        return texts;
    }

    private static BackupRegion ReadRegion(JsonElement element) => new()
    {
        Number = element.GetProperty("number").GetInt32(),
        Start = ByteText.Parse(Text(element, "start")),
        End = ByteText.Parse(Text(element, "end")),
        Revision = element.GetProperty("revision").GetUInt64(),
        Time = element.GetProperty("time").GetDateTimeOffset(),
        RowCount = element.GetProperty("rows").GetInt64(),
        Bytes = element.GetProperty("bytes").GetInt64(),
        FileBytes = element.GetProperty("file_bytes").GetInt64(),
        Checksum = ReadHex(element, "checksum"),
        DataVersion = element.TryGetProperty("data_version", out JsonElement version) ? version.GetString() : null,
        Whole = element.TryGetProperty("whole", out JsonElement whole)
            ? new RowSummary(
                whole.GetProperty("rows").GetInt64(), whole.GetProperty("bytes").GetInt64(), ReadHex(whole, "digest"))
            : null,
    };

    private static string Text(JsonElement element, string name) => element.GetProperty(name).GetString() ?? "";
}
