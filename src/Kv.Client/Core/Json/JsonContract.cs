using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>Relates the parts of a JSON document to the serializer's metadata of a type.</summary>
internal static class JsonContract
{
    /// <summary>The metadata that governs a value: that of its derived type, if the value names one.</summary>
    public static JsonTypeInfo? Of(JsonElement value, JsonTypeInfo? declared)
    {
        if (declared is not null && Nullable.GetUnderlyingType(declared.Type) is { } underlying)
        {
            return Find(declared.Options, underlying);
        }

        if (value.ValueKind == JsonValueKind.Object && declared?.PolymorphismOptions is { } family
            && value.TryGetProperty(family.TypeDiscriminatorPropertyName, out JsonElement tag))
        {
            JsonDerivedType derived = family.DerivedTypes.FirstOrDefault(one => $"{one.TypeDiscriminator}" == $"{tag}");
            return Find(declared.Options, derived.DerivedType) ?? declared;
        }

        return declared;
    }

    /// <summary>Null = a converter of the application's own decides.</summary>
    public static JsonTypeInfo? Of(JsonPropertyInfo property) =>
        property.CustomConverter is null ? Find(property.Options, property.PropertyType) : null;

    public static JsonTypeInfo? OfItems(JsonTypeInfo collection) => Find(collection.Options, collection.ElementType);

    public static bool IsObject(JsonElement value, JsonTypeInfo type) =>
        type.Kind == JsonTypeInfoKind.Object && value.ValueKind == JsonValueKind.Object;

    /// <summary>Whether the value only refers to an object elsewhere. It may have no other field.</summary>
    public static bool IsReference(JsonElement value, JsonTypeInfo? type) => type?.Options.ReferenceHandler is not null
        && value.ValueKind == JsonValueKind.Object && value.TryGetProperty("$ref", out _);

    /// <summary>The elements of a list, or the values of a dictionary.</summary>
    public static IEnumerable<JsonElement> ItemsOf(JsonElement value, JsonTypeInfo type) =>
        (type.Kind, value.ValueKind) switch
        {
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) => value.EnumerateArray(),
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Object) when value.TryGetProperty("$values", out var items) =>
                ItemsOf(items, type),
            (JsonTypeInfoKind.Dictionary, JsonValueKind.Object) =>
                value.EnumerateObject().Select(static entry => entry.Value),
            _ => [],
        };

    /// <summary>Of a repeated name the last value counts, as for the serializer.</summary>
    public static OrderedDictionary<string, JsonElement> FieldsOf(JsonElement value)
    {
        var fields = new OrderedDictionary<string, JsonElement>();
        if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (JsonProperty field in value.EnumerateObject())
            {
                fields[field.Name] = field.Value;
            }
        }

        return fields;
    }

    /// <summary>The properties that have a name in a document.</summary>
    public static IEnumerable<JsonPropertyInfo> PropertiesOf(JsonTypeInfo type) =>
        type.Properties.Where(static one => !one.IsExtensionData && (one.Get is not null || one.Set is not null));

    /// <summary>The property to which the serializer itself gives a field.</summary>
    public static JsonPropertyInfo? Named(string name, JsonTypeInfo type)
    {
        StringComparison comparison = type.Options.PropertyNameCaseInsensitive
            ? StringComparison.OrdinalIgnoreCase
            : StringComparison.Ordinal;
        return PropertiesOf(type).FirstOrDefault(one => one.Name.Equals(name, comparison));
    }

    /// <summary>
    /// The naming rule: a field belongs to the property of the same name, or else to one that differs only in case, or
    /// in underscores and hyphens between words.
    /// </summary>
    public static JsonPropertyInfo? Match(string name, JsonElement value, JsonTypeInfo type)
    {
        return Named(name, type) ?? PropertiesOf(type).FirstOrDefault(Resembles);

        // Extension data loses nothing, and its users look for other names there.
        bool Resembles(JsonPropertyInfo property) => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
            || (IsAlike(property.Name, name) && !KeepsUnknown(type) && MayHold(Of(property), value));
    }

    /// <summary>Whether the serializer gives the property its stored value.</summary>
    public static bool IsRead(JsonPropertyInfo property, JsonTypeInfo owner) =>
        property.Set is not null || property.AssociatedParameter is not null
        || (property.ObjectCreationHandling ?? owner.PreferredPropertyObjectCreationHandling
            ?? owner.Options.PreferredObjectCreationHandling) == JsonObjectCreationHandling.Populate;

    public static bool KeepsUnknown(JsonTypeInfo type) => type.Properties.Any(static one => one.IsExtensionData);

    /// <summary>Whether the property holds state, and is not computed from others.</summary>
    public static bool HoldsState(JsonPropertyInfo property)
    {
        if (property.AttributeProvider is not PropertyInfo { GetMethod: { } getter } declared)
        {
            return true;
        }

        return declared.CanWrite || getter.IsDefined(typeof(CompilerGeneratedAttribute))
            || FieldsOf(property.DeclaringType, BindingFlags.NonPublic).Any(MayBack);

        bool MayBack(FieldInfo field) => IsAlike(field.Name.TrimStart('_'), declared.Name)
            || (IsCollection(field.FieldType) && IsCollection(declared.PropertyType)
                && !field.Name.EndsWith("__BackingField", StringComparison.Ordinal));

        static bool IsCollection(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable));
    }

    /// <summary>Rejects a type, such as a tuple, whose whole state the serializer would leave out.</summary>
    public static void CheckNotOnlyFields(JsonTypeInfo type)
    {
        if (type.Properties.All(static one => one.Get is null && one.Set is null))
        {
            CheckNoSkippedField(type, static _ => true);
        }
    }

    /// <summary>Rejects a field without a property, if the options that wrote it would also read it.</summary>
    public static void CheckUnknown(JsonProperty unknown, JsonTypeInfo type)
    {
        if (KeepsUnknown(type))
        {
            return;
        }

        CheckNoSkippedField(type, field => IsAlike(field.Name, unknown.Name)
            && !type.Properties.Any(property => property.Get is not null && IsAlike(property.Name, field.Name)));
        if (unknown.NameEquals("$ref") && type.Options.ReferenceHandler is null
            && uint.TryParse($"{unknown.Value}", out _))
        {
            throw new JsonException("the document has references ($ref): read it with ReferenceHandler.Preserve");
        }
    }

    /// <summary>False = the value has another type, so its field merely has a similar name.</summary>
    private static bool MayHold(JsonTypeInfo? declared, JsonElement value)
    {
        if (Of(value, declared) is not { } type)
        {
            return true;
        }

        if (type.Kind != JsonTypeInfoKind.None && value.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
        {
            return ItemsOf(value, type).All(item => MayHold(OfItems(type), item));
        }

        try
        {
            value.Deserialize(declared!);
            return true;
        }
        catch (JsonException)
        {
            return IsOtherForm(type.Type, value.ToString());
        }
    }

    /// <summary>Whether the value is of the type's kind. Its read then has to fail, and not give a default.</summary>
    private static bool IsOtherForm(Type type, string text)
    {
        if (type.IsEnum)
        {
            return Enum.TryParse(type, LettersOf(text), ignoreCase: true, out _);
        }

        if (type == typeof(DateTime) || type == typeof(DateTimeOffset))
        {
            return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out _);
        }

        bool isNumber = Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal;
        return isNumber && double.TryParse(text, CultureInfo.InvariantCulture, out _);
    }

    private static void CheckNoSkippedField(JsonTypeInfo type, Func<FieldInfo, bool> counts)
    {
        FieldInfo? skipped = FieldsOf(type.Type, BindingFlags.Public)
            .FirstOrDefault(field => counts(field) && !field.IsDefined(typeof(JsonIgnoreAttribute)));
        if (skipped is not null && !type.Options.IncludeFields)
        {
            throw new JsonException(
                $"{PendingWork.NameOf(type.Type)} has the field {skipped.Name}, which the serializer skips: use a "
                    + "record or properties, or set IncludeFields");
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A field that was trimmed holds no data.")]
    public static FieldInfo[] FieldsOf(Type type, BindingFlags access) =>
        type.GetFields(access | BindingFlags.Instance);

    private static bool IsAlike(string one, string other) =>
        LettersOf(one).Equals(LettersOf(other), StringComparison.OrdinalIgnoreCase);

    public static JsonTypeInfo? Find(JsonSerializerOptions options, Type? type) =>
        type is not null && options.TryGetTypeInfo(type, out JsonTypeInfo? found) ? found : null;

    /// <summary>A leading underscore counts, since _id is not id.</summary>
    private static string LettersOf(string name) => name is ['_' or '-', ..]
        ? name
        : name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal);
}
