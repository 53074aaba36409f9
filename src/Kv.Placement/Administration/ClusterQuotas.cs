// Owns the storage quotas, which are recorded in the system region, and their usage, which is the sum of what the
// regions' leaders report. Invariant: no key counts twice, since a report counts only for its version of the region.
using Google.Protobuf;
using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

internal sealed class ClusterQuotas(RecordWriter records, RegionMap regions, Action<string> log)
{
    /// <summary>The time for leaders to measure and report the parts of a region that has split or merged.</summary>
    private const int MeasuringMs = 10_000;

    /// <summary>Until then a prefix's usage does not fall, since its sum may lack such parts.</summary>
    private readonly Dictionary<ByteString, Instant> _keptUntil = [];
    private readonly Dictionary<RegionId, (ulong Version, QuotaList Usage)> _usage = [];
    private QuotaList _record = new();
    private Instant _now;

    /// <summary>With their usage. Neither the list nor its items change.</summary>
    public IReadOnlyList<Quota> All { get; private set; } = [];

    /// <summary>Whether the usage has been added up since all stores have reported.</summary>
    public bool HasUsage { get; private set; }

    public void Load(QuotaList record)
    {
        _record = record;
        AddUp();
    }

    public void Note(RegionReport report)
    {
        if (report is not { Leads: true, QuotaUsage.Quotas.Count: > 0 }
            || regions.FindSame(report.Region) is not { Descriptor: { } region })
        {
            return;
        }

        if (_usage.TryGetValue(region.Id, out (ulong Version, QuotaList Usage) before)
            && before.Version != region.Epoch.Version)
        {
            AwaitParts(before.Usage.Quotas);
        }

        _usage[region.Id] = (region.Epoch.Version, report.QuotaUsage);
    }

    /// <summary>Called in each round in which all stores have reported.</summary>
    public void Refresh(Instant now)
    {
        _now = now;
        AddUp();
        HasUsage = true;
    }

    /// <summary>No earlier write of the record may be in progress.</summary>
    public void Set(SetQuotaRequest request, Action<Answer<SetQuotaResponse>> done)
    {
        Quota? previous = _record.Quotas.FirstOrDefault(quota => quota.Prefix == request.Prefix);
        var answer = new Answer<SetQuotaResponse>(new SetQuotaResponse { PreviousBytesMax = previous?.BytesMax ?? 0 });
        string? refusal = previous is null && request.BytesMax > 0 && _record.Quotas.Count == QuotaRules.CountMax
            ? $"the cluster has {QuotaRules.CountMax} quotas, which is the limit: remove one first"
            : null;
        if (refusal is not null || request.DryRun)
        {
            done(refusal is null ? answer : Answer<SetQuotaResponse>.No(refusal));
            return;
        }

        IEnumerable<Quota> quotas = _record.Quotas.Where(quota => quota.Prefix != request.Prefix)
            .Append(new Quota { Prefix = request.Prefix, BytesMax = request.BytesMax })
            .Where(static quota => quota.BytesMax > 0)
            .OrderBy(static quota => quota.Prefix.ToByteArray(), KeyOrder.Instance);
        var record = new QuotaList { Quotas = { quotas } };
        records.Write(PlacementRecords.QuotasKey, record, committed =>
        {
            if (!committed)
            {
                done(Answer<SetQuotaResponse>.No("the quota may not have been recorded; try again"));
                return;
            }

            Load(record);
            done(answer);
        });
    }

    private void AddUp()
    {
        Quota[] quotas = [.. _record.Quotas.Select(static quota => quota.Clone())];
        Dictionary<ByteString, Quota> byPrefix = quotas.ToDictionary(static quota => quota.Prefix);
        foreach ((RegionId id, (ulong version, QuotaList usage)) in _usage)
        {
            Quota[] parts = [.. usage.Quotas.Where(part => byPrefix.ContainsKey(part.Prefix))];
            if (parts.Length == 0 || regions.Find(id)?.Descriptor.Epoch.Version != version)
            {
                _usage.Remove(id);
                AwaitParts(parts);
                continue;
            }

            Array.ForEach(parts, part => byPrefix[part.Prefix].UsedBytes += part.UsedBytes);
        }

        KeepUsage(byPrefix);
        HashSet<ByteString> reached = [.. All.Where(QuotaRules.IsReached).Select(static quota => quota.Prefix)];
        foreach (Quota quota in quotas.Where(quota => QuotaRules.IsReached(quota) != reached.Contains(quota.Prefix)))
        {
            log($"{QuotaRules.Describe(quota)}: writes {(QuotaRules.IsReached(quota) ? "are rejected" : "resume")}");
        }

        All = quotas;
    }

    private void AwaitParts(IEnumerable<Quota> outdated)
    {
        foreach (Quota part in outdated.Where(part => All.Any(quota => quota.Prefix == part.Prefix)))
        {
            _keptUntil[part.Prefix] = _now.PlusMs(MeasuringMs);
        }
    }

    private void KeepUsage(Dictionary<ByteString, Quota> sums)
    {
        foreach (Quota before in All.Where(quota => _keptUntil.ContainsKey(quota.Prefix)))
        {
            if (_now < _keptUntil[before.Prefix] && sums.TryGetValue(before.Prefix, out Quota? sum))
            {
                sum.UsedBytes = Math.Max(sum.UsedBytes, before.UsedBytes);
            }
            else
            {
                _keptUntil.Remove(before.Prefix);
            }
        }
    }
}
