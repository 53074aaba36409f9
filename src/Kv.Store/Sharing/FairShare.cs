namespace Kv.Store.Sharing;

/// <summary>
/// The one rule by which tenants share anything (Share law): a tenant may use four times what it leaves free. The
/// capacity is a quarter above the limit, so a tenant that is alone gets exactly the limit, busy tenants settle at
/// equal shares, and some is left for the next. This is the dynamic threshold of Choudhury and Hahne (1998).
/// </summary>
public static class FairShare
{
    /// <summary>From this size on, a request is large.</summary>
    public const int LargeBytesMin = 64 * 1024;

    private const int TimesFree = 4;

    /// <summary>What all tenants together stay below.</summary>
    public static long CapacityOf(long limit) => limit + (limit / TimesFree);

    /// <summary>The limit whose capacity is at most this.</summary>
    public static long LimitOf(long capacity) => capacity * TimesFree / (TimesFree + 1);

    /// <summary>Both amounts include what is being asked for.</summary>
    public static bool Allows(long tenantUses, long allUse, long limit) =>
        tenantUses + (TimesFree * allUse) <= (TimesFree + 1) * limit;

    public static long LimitFor(Priority priority, long limit) => limit * (int)priority / (int)Priority.Normal;

    public static Priority PriorityOf(long bytes, bool isUrgent)
    {
        if (bytes >= LargeBytesMin)
        {
            return Priority.Normal;
        }

        return isUrgent ? Priority.Urgent : Priority.Small;
    }
}
