// Finds work in a value that the caller has forgotten to await or to enumerate. It uses reflection only to reject, so
// metadata that trimming has removed makes it find less, and breaks nothing.
using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Kv.Client.Core;

[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Missing metadata only skips a check.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Missing metadata only skips a check.")]
internal static class PendingWork
{
    private const int NestingMax = 8;

    private const BindingFlags AllFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Type, Shape> Shapes = new();

    private enum Shape
    {
        Plain,
        Awaitable,

        /// <summary>A collection, sequence or tuple whose type names an awaitable.</summary>
        Container,

        /// <summary>An iterator method that has a transaction as a parameter.</summary>
        Iterator,

        /// <summary>A record or an anonymous object with an awaitable member.</summary>
        Record,

        /// <summary>A sequence that runs delegates when it is enumerated, as those of LINQ do.</summary>
        Query,
    }

    public static bool IsAwaitable(Type type) => ShapeOf(type) == Shape.Awaitable;

    /// <summary>Whether the value is an awaitable, or a container of them.</summary>
    public static bool HasAwaitable(object? value) =>
        value is not null && ShapeOf(value.GetType()) is Shape.Awaitable or Shape.Container;

    /// <summary>Whether the value stands for work that has not succeeded yet, or has not even begun.</summary>
    public static bool IsIn(object? value) => IsIn(value, NestingMax);

    /// <summary>The name of a type without its generic arity.</summary>
    public static string NameOf(Type type) => type.IsAssignableTo(typeof(Task)) ? "Task" : type.Name.Split('`')[0];

    private static bool IsIn(object? value, int levelsLeft)
    {
        if (value is null || levelsLeft == 0)
        {
            return false;
        }

        return ShapeOf(value.GetType()) switch
        {
            Shape.Awaitable => !HasSucceeded(value),
            Shape.Container => PartsOf(value)?.Any(part => IsIn(part, levelsLeft - 1)) ?? value is IEnumerator,
            Shape.Iterator => true,
            Shape.Record => ValuesOf(value).Any(part => IsIn(part, levelsLeft - 1)),
            Shape.Query => ValuesOf(value).Any(part => part is Delegate step
                ? DelegateCode.UsesTransaction(step)
                : IsIn(part, levelsLeft - 1)),
            _ => false,
        };
    }

    private static bool HasSucceeded(object awaitable) => awaitable is Task task
        ? task.IsCompletedSuccessfully
        : awaitable.GetType().GetProperty(nameof(ValueTask.IsCompletedSuccessfully))?.GetValue(awaitable) is true;

    /// <summary>Null for a lazy sequence, whose enumeration would start its work.</summary>
    private static IEnumerable<object?>? PartsOf(object container) => container switch
    {
        ITuple tuple => Enumerable.Range(0, tuple.Length).Select(index => tuple[index]),
        IDictionary dictionary => dictionary.Values.Cast<object?>(),
        ICollection collection => collection.Cast<object?>(),
        _ => null,
    };

    private static Shape ShapeOf(Type type) => Shapes.GetOrAdd(type, Classify);

    private static Shape Classify(Type type)
    {
        if (IsAwaitableType(type))
        {
            return Shape.Awaitable;
        }

        if (IsIteratorOfTransaction(type))
        {
            return Shape.Iterator;
        }

        if (NamesAwaitable(type))
        {
            return Shape.Container;
        }

        if (type.Assembly == typeof(Enumerable).Assembly && type.IsAssignableTo(typeof(IEnumerator)))
        {
            return Shape.Query;
        }

        bool isRecord = type.Name.Contains("AnonymousType", StringComparison.Ordinal)
            || type.GetMethods(AllFields).Any(static method => method.Name == "PrintMembers");
        return isRecord && FieldsOf(type).Any(static field => NamesAwaitable(field.FieldType))
            ? Shape.Record
            : Shape.Plain;
    }

    private static bool NamesAwaitable(Type type)
    {
        bool hasParts = type.IsAssignableTo(typeof(IEnumerable)) || type.IsAssignableTo(typeof(ITuple));
        Type[] parts = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        return IsAwaitableType(type) || (hasParts && parts.Any(NamesAwaitable));
    }

    private static bool IsAwaitableType(Type type) =>
        type == typeof(ValueTask)
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>))
        || type.IsAssignableTo(typeof(Task))
        || type.GetMethod("GetAwaiter", Type.EmptyTypes) is not null;

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null ? [] : type.GetFields(AllFields | BindingFlags.DeclaredOnly).Concat(FieldsOf(type.BaseType));

    private static IEnumerable<object?> ValuesOf(object value) =>
        FieldsOf(value.GetType()).Select(field => field.GetValue(value));

    private static bool IsIteratorOfTransaction(Type type) =>
        type.IsDefined(typeof(CompilerGeneratedAttribute))
        && (type.IsAssignableTo(typeof(IEnumerator)) || type.IsAssignableTo(typeof(IAsyncStateMachine)))
        && type.GetFields(AllFields).Any(static field => field.FieldType == typeof(KvTransaction));
}
