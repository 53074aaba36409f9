using System.Collections;
using System.Reflection;
using System.Text.Json.Nodes;
using Kv.Base;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Generates types of documents, their values, and changes of them.</summary>
internal sealed class JsonShapes(ulong seed)
{
    private static readonly Type[] Objects = [typeof(Named<>), typeof(Plain<>), typeof(Stamped<>), typeof(Summed<>)];

    private readonly DeterministicRandom _random = new(seed);

    public Type NextType(int depth)
    {
        Type inner = depth == 0 ? typeof(string) : NextType(depth - 1);
        return _random.Next(depth == 0 ? 1 : 5) switch
        {
            0 or 1 => Objects[_random.Next(Objects.Length)].MakeGenericType(inner),
            2 => typeof(List<>).MakeGenericType(inner),
            3 => typeof(Dictionary<,>).MakeGenericType(typeof(string), inner),
            _ => typeof(Pair<>).MakeGenericType(inner),
        };
    }

    public object NextValue(Type type)
    {
        if (type == typeof(string) || type == typeof(int))
        {
            // Few values, so that ids and whole items repeat.
            int number = _random.Next(4);
            return type == typeof(int) ? number : $"{number}";
        }

        object value = Activator.CreateInstance(type)!;
        for (int count = value is ICollection ? _random.Next(4) : 0; count > 0; count--)
        {
            AddItem(value);
        }

        foreach (PropertyInfo property in SettersOf(value))
        {
            property.SetValue(value, NextValue(property.PropertyType));
        }

        return value;
    }

    /// <summary>Gives some objects a field that no type has, as another program would.</summary>
    public void AddUnknownFields(JsonNode? json)
    {
        IEnumerable<JsonNode?> inner = json as JsonArray ?? (json as JsonObject)?.Select(one => one.Value) ?? [];
        foreach (JsonNode? one in inner)
        {
            AddUnknownFields(one);
        }

        if (json is JsonObject fields && fields.Any(one => one.Key.Length > 1) && _random.Next(2) == 0)
        {
            fields.Insert(_random.Next(fields.Count + 1), "other", $"unknown{_random.NextUInt64():x16}");
        }
    }

    public void Change(object? value)
    {
        PropertyInfo[] setters = SettersOf(value);
        object?[] inner = value switch
        {
            IList list => [.. list.Cast<object>()],
            IDictionary entries => [.. entries.Values.Cast<object>()],
            _ => [.. setters.Select(one => one.GetValue(value))],
        };
        inner = [.. inner.Where(one => one is not (null or string or int))];
        if (inner.Length > 0 && _random.Next(3) > 0)
        {
            Change(inner[_random.Next(inner.Length)]);
            return;
        }

        switch (value, _random.Next(3))
        {
            case (IList { Count: > 0 } list, 0):
                list.RemoveAt(_random.Next(list.Count));
                break;
            case (IList { Count: > 1 } list, 1):
                (list[0], list[1]) = (list[1], list[0]);
                break;
            case (IDictionary entries, 0):
                entries.Remove(NextValue(typeof(string)));
                break;
            case (ICollection, _):
                AddItem(value);
                break;
            case (IChanges own, 0):
                own.Change();
                break;
            case (_, int choice):
                PropertyInfo setter = setters[_random.Next(setters.Length)];
                setter.SetValue(value, choice == 1 ? null : NextValue(setter.PropertyType));
                break;
        }
    }

    private static PropertyInfo[] SettersOf(object? value) => value is null or ICollection
        ? []
        : [.. value.GetType().GetProperties().Where(one => one.GetSetMethod() != null)];

    private void AddItem(object collection)
    {
        object item = NextValue(collection.GetType().GenericTypeArguments[^1]);
        if (collection is IDictionary entries)
        {
            entries[NextValue(typeof(string))] = item;
        }
        else
        {
            ((IList)collection).Add(item);
        }
    }

    private interface IChanges
    {
        void Change();
    }

    private class Plain<T>
    {
        public int ItemCount { get; set; }

        public T? InnerValue { get; set; }
    }

    private sealed class Named<T> : Plain<T>
    {
        public string? Id { get; set; }
    }

    private sealed class Stamped<T> : Plain<T>, IChanges
    {
        public int Stamp { get; private set; }

        public void Change() => Stamp++;
    }

    private sealed class Summed<T> : Plain<T>
    {
        public IEnumerable<int> AllNumbers => Enumerable.Range(0, ItemCount);
    }

    private sealed class Pair<T> : IChanges
    {
        public T? FirstOne { get; set; }

        public T? SecondOne { get; set; }

        public void Change() => (FirstOne, SecondOne) = (SecondOne, FirstOne);
    }
}
