using System.ComponentModel;
using System.Text;

namespace Kv.Client;

/// <summary>Keeps the byte bounds of <see cref="ScanOptions"/> for programs that were compiled against 0.1.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ScanOptionsBase
{
    private protected ScanOptionsBase()
    {
    }

    /// <inheritdoc cref="ScanOptions.Start"/>
    public ReadOnlyMemory<byte> Start { get; init; }

    /// <inheritdoc cref="ScanOptions.End"/>
    public ReadOnlyMemory<byte> End { get; init; }

    /// <inheritdoc cref="ScanOptions.Prefix"/>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>Prints nothing, since <see cref="ScanOptions"/> prints these bounds.</summary>
    /// <param name="builder">Receives the text.</param>
    /// <returns>False.</returns>
    protected virtual bool PrintMembers(StringBuilder builder) => false;
}
