using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>
/// The names of a type and of all types inside it. One pass over a document's bytes shows whether the serializer can
/// read it as it is. A wrong "no" costs only time.
/// </summary>
internal sealed class NameIndex
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, NameIndex> ByType = [];

    // By the hash of a name's letters: its only spelling, or null if every spelling needs a closer look.
    private readonly Dictionary<int, byte[]?> _spellings = new() { [HashOf("$ref"u8)] = null };

    private NameIndex(JsonTypeInfo root) => Add(root, seen: []);

    public static NameIndex Of(JsonTypeInfo type) => ByType.GetValue(type, static root => new NameIndex(root));

    /// <summary>Whether each name in the document is spelled like its property, or resembles none.</summary>
    public bool HasOnlyExactNames(ReadOnlySpan<byte> json)
    {
        // Text that only looks like a name is checked too.
        int next = 0;
        while (json[next..].IndexOf((byte)':') is >= 0 and int distance)
        {
            next += distance + 1;
            int end = next - 2;
            while (end >= 0 && json[end] <= ' ')
            {
                end--;
            }

            if (end > 0 && json[end] == '"' && json[end - 1] != '\\'
                && !IsExact(json[(json[..end].LastIndexOf((byte)'"') + 1)..end]))
            {
                return false;
            }
        }

        return true;
    }

    private static int HashOf(ReadOnlySpan<byte> name)
    {
        const int LowerCase = 0x20;
        int hash = 0;
        foreach (byte letter in name)
        {
            if (letter is not ((byte)'_' or (byte)'-'))
            {
                hash = unchecked((hash * 31) + (letter | LowerCase));
            }
        }

        return hash;
    }

    /// <summary>The hash knows neither escapes nor the case of other alphabets.</summary>
    private bool IsExact(ReadOnlySpan<byte> name) => _spellings.TryGetValue(HashOf(name), out byte[]? spelling)
        ? spelling is not null && name.SequenceEqual(spelling)
        : Ascii.IsValid(name) && !name.Contains((byte)'\\');

    private void Add(JsonTypeInfo type, HashSet<Type> seen)
    {
        List<Type?> inner = [Nullable.GetUnderlyingType(type.Type), type.ElementType];
        inner.AddRange(type.PolymorphismOptions?.DerivedTypes.Select(static one => one.DerivedType) ?? []);
        if (type.Kind == JsonTypeInfoKind.Object)
        {
            AddNames(type);
            inner.AddRange(JsonContract.PropertiesOf(type).Select(static one => JsonContract.Of(one)?.Type));
        }

        foreach (Type? one in inner)
        {
            if (one is not null && seen.Add(one) && JsonContract.Find(type.Options, one) is { } found)
            {
                Add(found, seen);
            }
        }
    }

    private int AddSpelling(byte[] name)
    {
        int hash = HashOf(name);
        bool isOnly = !_spellings.TryGetValue(hash, out byte[]? other) || name.AsSpan().SequenceEqual(other);
        _spellings[hash] = isOnly ? name : null;
        return hash;
    }

    private void AddNames(JsonTypeInfo type)
    {
        HashSet<int> own = [];
        foreach (JsonPropertyInfo property in JsonContract.PropertiesOf(type))
        {
            own.Add(AddSpelling(Encoding.UTF8.GetBytes(property.Name)));
            AddSpelling(JsonEncodedText.Encode(property.Name, type.Options.Encoder).EncodedUtf8Bytes.ToArray());
        }

        // A document that has a field which the serializer skips is rejected.
        foreach (FieldInfo field in JsonContract.FieldsOf(type.Type, BindingFlags.Public))
        {
            int hash = HashOf(Encoding.UTF8.GetBytes(field.Name));
            if (!own.Contains(hash))
            {
                _spellings[hash] = null;
            }
        }
    }
}
