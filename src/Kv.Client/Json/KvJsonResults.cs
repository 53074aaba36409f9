using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using static Kv.Client.Core.JsonValues;

namespace Kv.Client;

/// <summary>Turns the results of reads into documents, by the rules of <see cref="KvJsonExtensions"/>.</summary>
public static class KvJsonResults
{
    /// <summary>Reads the value of a scanned row as JSON.</summary>
    /// <typeparam name="T">The type of the documents.</typeparam>
    /// <param name="row">The row.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The document.</returns>
    /// <exception cref="JsonException">A value is not JSON of this type.</exception>
    public static T? ReadJson<T>(this KeyValueEntry row, JsonTypeInfo<T> type) =>
        Read(row.Value, type);

    /// <inheritdoc cref="ReadJson{T}(KeyValueEntry, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static T? ReadJson<T>(
        this KeyValueEntry row, JsonSerializerOptions? options = null) =>
        row.ReadJson(TypeOf<T>(options));

    /// <summary>Reads the rows of a page as JSON.</summary>
    /// <typeparam name="T">The type of the documents.</typeparam>
    /// <param name="page">The page.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The documents, and the token of the next page.</returns>
    /// <exception cref="JsonException">A value is not JSON of this type.</exception>
    public static KvPage<T> ReadJson<T>(this KvPage page, JsonTypeInfo<T> type) =>
        new([.. page.Rows.Select(row => row.ReadJson(type)!)], page.ContinuationToken);

    /// <inheritdoc cref="ReadJson{T}(KvPage, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static KvPage<T> ReadJson<T>(
        this KvPage page, JsonSerializerOptions? options = null) =>
        page.ReadJson(TypeOf<T>(options));

    /// <summary>Reads the values of a multi-get as JSON.</summary>
    /// <typeparam name="T">The type of the documents.</typeparam>
    /// <param name="values">The values.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The documents in the order of the keys; the default for a key that does not exist.</returns>
    /// <exception cref="JsonException">A value is not JSON of this type.</exception>
    public static IReadOnlyList<T?> ReadJson<T>(this IReadOnlyList<ValueWithRevision?> values, JsonTypeInfo<T> type) =>
        [.. values.Select(value => Read(value?.Value, type))];

    /// <inheritdoc cref="ReadJson{T}(IReadOnlyList{ValueWithRevision?}, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IReadOnlyList<T?> ReadJson<T>(
        this IReadOnlyList<ValueWithRevision?> values, JsonSerializerOptions? options = null) =>
        values.ReadJson(TypeOf<T>(options));

    /// <summary>Reads the values of a view's multi-get as JSON.</summary>
    /// <typeparam name="T">The type of the documents.</typeparam>
    /// <param name="values">The values.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The documents in the order of the keys; the default for a key that does not exist.</returns>
    /// <exception cref="JsonException">A value is not JSON of this type.</exception>
    public static IReadOnlyList<T?> ReadJson<T>(this IReadOnlyList<byte[]?> values, JsonTypeInfo<T> type) =>
        [.. values.Select(value => Read(value, type))];

    /// <inheritdoc cref="ReadJson{T}(IReadOnlyList{byte[]}, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IReadOnlyList<T?> ReadJson<T>(
        this IReadOnlyList<byte[]?> values, JsonSerializerOptions? options = null) =>
        values.ReadJson(TypeOf<T>(options));

    /// <summary>Reads the value of a watched change as JSON.</summary>
    /// <typeparam name="T">The type of the documents.</typeparam>
    /// <param name="change">The change.</param>
    /// <param name="type">The JSON metadata of the type.</param>
    /// <returns>The document; the default unless the change is a put.</returns>
    /// <exception cref="JsonException">A value is not JSON of this type.</exception>
    public static T? ReadJson<T>(this KvChange change, JsonTypeInfo<T> type) =>
        Read(change.Kind == KvChangeKind.Put ? change.Value.ToArray() : null, type);

    /// <inheritdoc cref="ReadJson{T}(KvChange, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static T? ReadJson<T>(
        this KvChange change, JsonSerializerOptions? options = null) =>
        change.ReadJson(TypeOf<T>(options));
}
