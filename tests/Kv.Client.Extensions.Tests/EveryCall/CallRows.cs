using System.Reflection;
using System.Runtime.CompilerServices;
using Kv.Client.Admin;

namespace Kv.Client.Extensions.Tests.EveryCall;

/// <summary>What a valid call of each public method does to its key, which holds 1 before.</summary>
internal static class CallRows
{
    /// <summary>
    /// The methods by their receiver and name, and the key's value afterwards. Overloads share a row.
    /// </summary>
    public static readonly Dictionary<string, string?> Values = new (string? Value, string Type, string Names)[]
    {
        ("1", "IKvClient", """
            GetAsync GetTextAsync GetWithRevisionAsync ExistsAsync MultiGetAsync GetJsonAsync PutIfAbsentAsync
            TouchAsync NextSequenceAsync GetSequenceAsync ResetSequenceAsync ScanAsync ScanPrefixAsync ScanPageAsync
            CountAsync OpenViewAsync WatchAsync MirrorAsync RegisterAsync LockAsync TryLockAsync LockOwnerAsync
            LeadAsync ObserveLeaderAsync RegionsAsync StoresAsync WithPrefix Dispose DisposeAsync
            """),
        ("2", "IKvClient", """
            PutAsync CompareAndPutAsync GetAndPutAsync AddAsync IncrementAsync UpdateAsync PutJsonAsync UpdateJsonAsync
            BatchAsync TransactAsync
            """),
        ("12", "IKvClient", "AppendAsync"),
        (null, "IKvClient", "DeleteAsync CompareAndDeleteAsync DeleteRangeAsync"),
        ("1", "KvTransaction", "GetAsync GetTextAsync GetJsonAsync PeekAsync ScanAsync Require"),
        ("2", "KvTransaction", "Put PutJson UpdateJsonAsync Add"),
        ("12", "KvTransaction", "Append"),
        (null, "KvTransaction", "Delete"),
        ("1", "WriteBatch", "PutIfAbsent Require Clear"),
        ("2", "WriteBatch", "Put CompareAndPut"),
        (null, "WriteBatch", "Delete CompareAndDelete"),
        ("1", "KvView", "MultiGetAsync GetAsync GetTextAsync GetJsonAsync ScanAsync ReadRowsAsync DisposeAsync"),
        ("1", "KvMirror", "SyncAsync DisposeAsync"),
        ("1", "KvLock", "DisposeAsync"),
        ("1", "KvRegistration", "DisposeAsync"),
        ("1", "KvClient", "ConnectAsync"),
        ("1", "KvRange", "Prefix From Before Key Contains"),
        ("1", "KvTuple", "Pack Unpack Range"),
        ("1", "KvBytes", "Slice ToArray"),
        ("1", "KvExpectation", "Value Revision"),
        ("1", "KeyValueEntry", "ReadJson"),
        ("1", "KvPage", "ReadJson"),
        ("1", "KvChange", "ReadJson"),
        ("1", "IReadOnlyList`1", "ReadJson"),
        ("1", "KvCursor", "Parse"),
        ("1", "ScanOptions", "ForPrefix ForRange"),
        ("1", "KvAdmin", """
            InitAsync ClusterStatusAsync StoreListAsync RegionListAsync RegionsAsync RegionShowAsync RaiseRevisionAsync
            TransferLeaderAsync SplitRegionAsync ChangePeersAsync DrainStoreAsync MergeRegionsAsync UnsafeSurveyAsync
            UnsafeRecoverAsync ChangeStoreAsync RemoveStoreAsync ScatterRegionsAsync OperatorListAsync AddOperatorAsync
            CancelOperatorAsync SchedulerListAsync PauseSchedulerAsync GetRulesAsync SetRulesAsync RecordBackupAsync
            ConfigShowAsync ConfigSetAsync ExplainAsync HotRegionsAsync HotKeysAsync GetPolicyAsync SetPolicyAsync
            DiagnoseAsync SetLogLevelAsync DisposeAsync WaitUntilHealthyAsync SplitAsync EmptyStoreAsync
            PrefixSizesAsync SetQuotaAsync
            """),
    }.SelectMany(row => row.Names.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .Select(name => (Key: $"{row.Type}.{name}", row.Value))).ToDictionary(row => row.Key, row => row.Value);

    /// <summary>
    /// Every public method of the clients. Results and exceptions are left out.
    /// </summary>
    public static IEnumerable<MethodInfo> Methods =>
        new[] { typeof(KvClient), typeof(KvAdminExtensions) }
            .SelectMany(type => type.Assembly.GetExportedTypes())
            .Where(type => type.Namespace == "Kv.Client" || type.Name is "KvAdmin" or "KvAdminExtensions")
            .Where(type => !type.IsAssignableTo(typeof(Exception)))
            .Where(type => type != typeof(KvChanges) && type != typeof(BatchResult))
            .SelectMany(type => type.GetMethods(
                BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly))
            .Where(method => !method.IsSpecialName && !method.IsDefined(typeof(CompilerGeneratedAttribute))
                && method.Name is not ("Equals" or "GetHashCode" or "ToString"));

    /// <summary>The type of the object that the method is called on, or the type of a static method.</summary>
    public static Type ReceiverOf(MethodInfo method) =>
        IsExtension(method) ? method.GetParameters()[0].ParameterType : method.DeclaringType!;

    public static bool IsExtension(MethodInfo method) => method.IsDefined(typeof(ExtensionAttribute));

    public static string NameOf(MethodInfo method)
    {
        Type receiver = ReceiverOf(method);
        bool isClient = receiver.IsAssignableTo(typeof(IKvClient)) && (!method.IsStatic || IsExtension(method));
        return $"{(isClient ? nameof(IKvClient) : receiver.Name)}.{method.Name}";
    }
}
