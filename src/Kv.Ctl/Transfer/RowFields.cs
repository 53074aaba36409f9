namespace Kv.Ctl.Transfer;

/// <summary>The names of the CSV columns or JSON properties that hold a row's key and value, in any case.</summary>
internal sealed record RowFields(string Key, string Value)
{
    public const string Advice = "to import two of them and leave out the others, give --key-field and --value-field";

    public static readonly RowFields Usual = new("key", "value");

    public bool IsKey(string name) => name.Equals(Key, StringComparison.OrdinalIgnoreCase);

    public bool IsValue(string name) => name.Equals(Value, StringComparison.OrdinalIgnoreCase);
}
