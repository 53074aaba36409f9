// Names the rows of a region, so that a differential backup need not read a region that nobody has changed (View law).
// It lives in memory only. A peer that has forgotten it gives a new one, which costs one more read and nothing else.
using System.Buffers.Binary;
using Google.Protobuf;

namespace Kv.Store.Views;

/// <param name="ViewId">Of the first view after the last change; 0 = there was none. Clients draw it at random, so
/// it differs also where a restored copy of the cluster repeats its revisions.</param>
/// <param name="FirstRevision">Of that view's opening.</param>
/// <param name="LastRevision">Of the last entry that has raised the revision and changed no row.</param>
internal readonly record struct DataVersion(ulong ViewId, ulong FirstRevision, ulong LastRevision)
{
    /// <summary>The version after an entry that changes no row.</summary>
    /// <param name="before">The revision before the entry. Every change of a row raises it (Revision law).</param>
    /// <param name="after">The revision after the entry.</param>
    /// <param name="viewId">Of the view that the entry opens; 0 = it opens none.</param>
    public DataVersion After(ulong before, ulong after, ulong viewId)
    {
        bool isUnchanged = ViewId != 0 && before == LastRevision;
        return isUnchanged ? this with { LastRevision = after } : new DataVersion(viewId, after, after);
    }

    public ByteString ToMessage()
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, ViewId);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[sizeof(ulong)..], FirstRevision);
        return ByteString.CopyFrom(bytes);
    }
}
