using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Placement.V1;

namespace Kv.Store.Sizes;

/// <summary>What a region held of these prefixes, in this version of its range and at this index.</summary>
internal sealed record QuotaNote(ByteString[] Prefixes, ulong Version, LogIndex Applied, QuotaList Usage);
