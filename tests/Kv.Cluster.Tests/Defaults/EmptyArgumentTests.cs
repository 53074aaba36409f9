using Kv.Client;
using Kv.Client.Queues;
using Kv.Cluster.Tests.Foreign;
using Kv.Protocol.V1;
using static Kv.Cluster.Tests.Defaults.ArgumentRow;
using static Kv.Cluster.Tests.Defaults.Subject;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>
/// What each call, route and command that deletes, exports or grants does with an unset variable. The cluster has the
/// keys a, m and z. In a call, <c>$</c> is the argument, and a missing one takes the text in angle brackets with it.
/// The results are for an empty, a null and a missing argument, and then for "m", which shows that the call can work.
/// That last one cannot be expressed where the argument is a number, a path or an address.
/// </summary>
public sealed class EmptyArgumentTests(ITestOutputHelper output)
{
    private const string Rejected = ArgumentLab.Rejected;
    private const string Nothing = ArgumentLab.Nothing;
    private const string None = CannotBeExpressed;
    private const string M = "deleted m";
    private const string FromM = "deleted m z";
    private const string BeforeM = "deleted a";
    private const string All = "deleted a m z";

    private static readonly KvExpectation Stored = KvExpectation.Value("v");

    private static readonly ArgumentRow[] DotNetRows =
    [
        Net("IKvClient.DeleteAsync", async (kv, x) => await kv.DeleteAsync(x)).Is(Rejected, Rejected, None, M),
        Net("IKvClient.CompareAndDeleteAsync", async (kv, x) => await kv.CompareAndDeleteAsync(x, Stored))
            .Is(Rejected, Rejected, None, M),
        NetRange(x => KvRange.Prefix(x)).Is(Rejected, Rejected, None, M),
        NetRange(x => KvRange.Prefix(Memory(x))).Is(Rejected, Rejected, None, M),
        NetRange(x => KvRange.Key(x)).Is(Rejected, Rejected, None, M),
        NetRange(x => KvRange.From(x)).Is(Rejected, Rejected, None, FromM),
        NetRange(x => KvRange.Before(x)).Is(Rejected, Rejected, None, BeforeM),
        NetRange(x => new KvRange(x, "n")).Is(Rejected, Rejected, None, M),
        NetRange(x => new KvRange("a", x)).Is(Rejected, Rejected, None, BeforeM),
        NetRange(x => KvRange.All with { End = x }).Is(Rejected, Rejected, None, BeforeM),
        NetRange(x => KvTuple.Range(string.IsNullOrEmpty(x) ? [] : [x])).Is(Rejected, None, None, Nothing),
        NetRange(_ => default).Is(None, None, Rejected, None),
        NetRange(_ => KvRange.All).Is(None, None, All, None),
        Net("KvClientExtensions.DeleteRangeAsync", async (kv, x) => await kv.DeleteRangeAsync(x, "n"))
            .Is(Rejected, Rejected, None, M),
        Net("KvClientExtensions.DeleteRangeAsync", async (kv, x) => await kv.DeleteRangeAsync("a", x))
            .Is(Rejected, Rejected, None, BeforeM),
        Net("KvClientExtensions.WithPrefix", async (kv, x) => await kv.WithPrefix(x).DeleteRangeAsync(KvRange.All))
            .Is(Rejected, Rejected, None, Nothing),
        Net("IKvClient.DeleteRangeAsync", async (kv, x) =>
            await kv.WithPrefix("q#queue/dead/").DeleteRangeAsync(KvRange.Before(x)))
            .On(Queue).Is(Rejected, Rejected, None, BeforeM),
        Net("WriteBatch.Delete", async (kv, x) => await kv.BatchAsync(new WriteBatch().Delete(x)))
            .Is(Rejected, Rejected, None, M),
        Net("WriteBatch.CompareAndDelete", async (kv, x) =>
            await kv.BatchAsync(new WriteBatch().CompareAndDelete(x, Stored))).Is(Rejected, Rejected, None, M),
        Net("KvTransaction.Delete", (kv, x) => kv.TransactAsync(transaction => transaction.Delete(x)))
            .Is(Rejected, Rejected, None, M),
        Net("KvQueue.RemoveDeadLetterAsync", (kv, x) => new KvQueue(kv, "q").RemoveDeadLetterAsync(x!))
            .On(Queue).Is(Nothing, Rejected, None, M),

        // KvAdmin sends messages of the protocol, which cannot tell an empty bound from a missing one.
        Admin("KvAdmin.SetPolicyAsync", """{"right":"ACCESS_RIGHT_READ"<,"startKey":$>,"endKey":"bg=="}""")
            .Is("granted a m", None, "granted a m", "granted m"),
        Admin("KvAdmin.SetPolicyAsync", """{"right":"ACCESS_RIGHT_READ","startKey":"YQ=="<,"endKey":$>}""")
            .Is("granted a m z", None, "granted a m z", "granted a"),
        Admin("KvAdmin.SetPolicyAsync", async (admin, x) => await admin.SetPolicyAsync(x is null ? null! : new()))
            .On(Accounts).Is(Nothing, Rejected, None, None),
        Admin("KvAdmin.RemoveStoreAsync", async (admin, x) => await admin.RemoveStoreAsync(x is null ? null! : new()))
            .Is(Rejected, Rejected, None, None),
    ];

    private static readonly ArgumentRow[] PythonRows =
    [
        .. PythonClientRows("Client", "kv"),
        .. PythonClientRows("aio.Client", "aio"),
        Python("WriteBatch.delete", "kv.batch(WriteBatch().delete(<$>))").Is(Rejected, Rejected, Rejected, M),
        Python("Transaction.delete", "kv.transact(lambda tx: tx.delete(<$>))").Is(Rejected, Rejected, Rejected, M),
        Python("aio.Transaction.delete", "aio.transact(as_async(lambda tx: tx.delete(<$>)))")
            .Is(Rejected, Rejected, Rejected, M),
    ];

    private static readonly ArgumentRow[] HttpRows =
    [
        Http("DELETE /v1/keys/{key}", "keys/<$>").Is(Rejected, None, Rejected, M),
        Http("DELETE /v1/keys/{key}", "keys/?<key=$>").Is(Rejected, None, Rejected, M),
        Http("DELETE /v1/range", "range?<prefix=$>").Is(Rejected, None, Rejected, M),
        Http("DELETE /v1/range", "range?<start=$>").Is(Rejected, None, Rejected, FromM),
        Http("DELETE /v1/range", "range?<end=$>").Is(Rejected, None, Rejected, BeforeM),
        Http("DELETE /v1/range", "range?end=n<&start=$>").Is(Rejected, None, "deleted a m", M),
        Http("DELETE /v1/range", "range?start=a<&end=$>").Is(Rejected, None, All, BeforeM),
        Http("DELETE /v1/range", "range?all=true<&prefix=$>").Is(Rejected, None, All, Rejected),
        Http("DELETE /v1/range", "range?<all=$>").Is(Rejected, None, Rejected, Rejected),
        Http("DELETE /v1/locks/{key}", "locks/<$>?token=REVISION").Is(Rejected, None, Rejected, M),
        Http("DELETE /v1/locks/{key}", "locks/m?<token=$>").Is(Rejected, None, Rejected, Rejected),
        Http("POST /v1/multi-delete", "multi-delete", """{<"keys":[$]>}""").Is(Rejected, Rejected, Rejected, M),
        Http("transact delete", "transact", """{"operations":[{"op":"delete"<,"key":$>}]}""")
            .Is(Rejected, Rejected, Rejected, M),
    ];

    private static readonly ArgumentRow[] GrpcRows =
    [
        .. KeyMessageRows("Gateway"),
        Write("Gateway.Write", MutationKind.DeleteRange, """<,"key":$>""").Is(Rejected, None, Rejected, FromM),
        Write("Gateway.Write", MutationKind.DeleteRange, """<,"endKey":$>""").Is(Rejected, None, Rejected, BeforeM),
        Write("Gateway.Write", MutationKind.DeleteRange, ""","key":"YQ=="<,"endKey":$>""").Is(All, None, All, BeforeM),
        Write("Gateway.Write", MutationKind.DeleteRange, ""","all":true<,"key":$>""").Is(All, None, All, Rejected),
        Write("Gateway.MultiWrite", MutationKind.Delete, """<,"key":$>""").Is(Rejected, None, Rejected, M),
        Write("Gateway.MultiWrite", MutationKind.CompareAndDelete, ""","expected":{"value":"dg=="}<,"key":$>""")
            .Is(Rejected, None, Rejected, Rejected),
        Write("Gateway.MultiWrite", MutationKind.DeleteRange, """<,"key":$>""").Is(Rejected, None, Rejected, Rejected),

        // The routed protocol is for libraries, which compute its bounds. Empty means the region's bound.
        .. KeyMessageRows("Kv"),
        Write("Kv.Write", MutationKind.DeleteRange, """<,"key":$>""").Is(All, None, All, FromM),
        Write("Kv.Write", MutationKind.DeleteRange, """<,"endKey":$>""").Is(All, None, All, BeforeM),
    ];

    private static readonly ArgumentRow[] KvctlRows =
    [
        Command("delete <$>").Is(Rejected, None, Rejected, M),
        Command("delete m <--expect-revision $>").Is(Rejected, None, M, Rejected),
        Command("txn -", input: "delete <text:$>").Is(Rejected, None, Rejected, M),
        .. RangeRows("delete-range --yes", Keys, "deleted", withoutRange: Rejected),
        Command("delete-range --yes --all <--prefix $>").Is(Rejected, None, All, Rejected),
        Command("delete-range --all").Is(None, None, Rejected, None),
        .. RangeRows("export -", Keys, "exported", withoutRange: "exported a m z"),
        .. RangeRows("restore BACKUP --replace --yes", Keys, "deleted", withoutRange: All),
        Command("restore BACKUP --replace --yes --prefix m <--to $>").Is(Rejected, None, M, M),
        .. RangeRows("role grant new read", Grants, "granted", withoutRange: Rejected),
        Command("role grant new read --all <--prefix $>").On(Grants).Is(Rejected, None, "granted a m z", Rejected),
        Command("role revoke m read <--start $>").On(Accounts).Is(Rejected, None, Rejected, "deleted m:m m:z"),
        Command("role revoke m read --start m <--end $>").On(Accounts).Is(Rejected, None, "deleted m:m m:z", Rejected),
        Command("role revoke m read <--prefix $>").On(Accounts).Is(Rejected, None, Rejected, Rejected),
        Command("role remove <$>").On(Accounts).Is(Rejected, None, Rejected, "deleted m-in-m m:m m:z role-m"),
        Command("user grant a <--role $>").On(Accounts).Is(Rejected, None, Nothing, "granted a-in-m"),
        Command("user grant a <--certificate $>").On(Accounts).Is(Rejected, None, Nothing, "granted a-as-m"),
        Command("user grant <$> --role a").On(Accounts).Is(Rejected, None, Rejected, "granted m-in-a"),
        Command("user revoke m <--role $>").On(Accounts).Is(Rejected, None, Rejected, "deleted m-in-m"),
        Command("user remove <$>").On(Accounts).Is(Rejected, None, Rejected, "deleted m-in-m user-m"),
        Apply("""<,"prefix":$>""").Is(Rejected, Rejected, Rejected, "granted m"),
        Apply(""","end":"n"<,"start":$>""").Is(Rejected, Rejected, "granted a m", "granted m"),
        Apply(""","start":"a"<,"end":$>""").Is(Rejected, Rejected, "granted a m z", "granted a"),
        Apply(""","all":true<,"prefix":$>""").Is(Rejected, Rejected, "granted a m z", Rejected),
        Command("queue remove q <$>").On(Queue).Is(Rejected, None, Rejected, M),
        Command("queue remove <$> --all --yes").On(Queue).Is(Rejected, None, Rejected, Nothing),
        Command("queue cancel q <$>").On(Queue).Is(Rejected, None, Rejected, Rejected),
        Command("quota remove <$>").On(Quotas).Is(Rejected, None, Rejected, M),
        Command("backup prune <$> --keep 1").On(Scheduled).Is(Rejected, None, Rejected, None),
        Command("backup prune . <--keep $>").On(Scheduled).Is(Rejected, None, Nothing, None),
        Command("backup prune . --yes <--remove-cluster $>").On(Scheduled).Is(Rejected, None, Nothing, None),
        Command("store remove <$>").Is(Rejected, None, Rejected, None),
        Command("region remove-peer 2 <$>").Is(Rejected, None, Rejected, None),
        Command("operator add remove-peer 2 <$>").Is(Rejected, None, Rejected, None),
        Command("standby grant <--primary $>").Is(Rejected, None, Rejected, None),
    ];

    private static readonly ArgumentRow[] Rows = [.. DotNetRows, .. PythonRows, .. HttpRows, .. GrpcRows, .. KvctlRows];

    /// <summary>What looks as if it needed a row, and needs none.</summary>
    private static readonly string[] Exempt =
    [
        // They only read.
        "kvctl scan", "kvctl count", "kvctl watch", "kvctl access explain", "kvctl access export",
        "kvctl archive scan", "kvctl archive diff", "kvctl archive feed",

        // They change no key and no right.
        "kvctl region scatter", "kvctl standby apply",

        // They trace the commands of these names.
        "kvctl trace scan", "kvctl trace txn",

        // The rows of KvAdmin send these messages.
        "Access.SetPolicy", "Admin.RemoveStore",
    ];

    [Fact]
    [Sweep]
    public async Task Calls_WithAnEmptyNullOrMissingArgument_HaveTheResultsOfTheTable()
    {
        await using ArgumentLab lab = await ArgumentLab.StartAsync();
        bool hasPython = PythonClientTests.Python.Value is not null;
        List<string> wrong = [];
        foreach (ArgumentRow row in hasPython ? Rows : Rows.Except(PythonRows))
        {
            foreach ((Given given, string expected) in row.Results.Where(static cell => cell.Result != None))
            {
                (string result, string detail) = await lab.RunAsync(row, given);
                string line = $"{row.Name}: {row.Text}, {given}: {result} ({detail})";
                output.WriteLine(line);
                wrong.AddRange(result == expected ? [] : [$"{line}; expected: {expected}"]);
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        OptionalTool.Require(hasPython, "python's gRPC is missing");
    }

    [Fact]
    public void EveryCallRouteAndCommand_HasARow()
    {
        string[] found =
            [.. RiskyCalls.OfDotNet(), .. RiskyCalls.OfHttp(), .. RiskyCalls.OfGrpc(), .. RiskyCalls.OfKvctl()];

        AssertSame(found, Rows.Except(PythonRows).Select(static row => row.Name).Concat(Exempt));
    }

    [Fact]
    public async Task EveryPythonCall_HasARow() =>
        AssertSame(await RiskyCalls.OfPythonAsync(), PythonRows.Select(static row => row.Name));

    private static void AssertSame(string[] found, IEnumerable<string> named)
    {
        HashSet<string> unused = [.. named];
        string[] lacking = [.. found.Where(name => !unused.Remove(name))];
        Assert.True(lacking.Length == 0, $"these need a row: {string.Join(", ", lacking)}");
        Assert.True(unused.Count == 0, $"these were not found in the product: {string.Join(", ", unused)}");
    }

    /// <summary>A null array becomes empty memory, which no longer says that it was null.</summary>
    private static ReadOnlyMemory<byte> Memory(string? text) => text?.Select(static letter => (byte)letter).ToArray();

    private static ArgumentRow[] PythonClientRows(string type, string kv) =>
    [
        Python($"{type}.delete", $"{kv}.delete(<$>)").Is(Rejected, Rejected, Rejected, M),
        Python($"{type}.multi_delete", $"{kv}.multi_delete(<[$]>)").Is(Rejected, Rejected, Rejected, M),
        Python($"{type}.compare_and_delete", $"{kv}.compare_and_delete(<$, >expected='v')")
            .Is(Rejected, Rejected, Rejected, M),
        .. new (string Range, string ForM)[]
        {
            ("<$>", M),
            ("KeyRange.starting_at(<$>)", FromM),
            ("KeyRange.before(<$>)", BeforeM),
            ("KeyRange(<start=raw($), >end=b'n')", M),
            ("KeyRange(b'a'<, raw($)>)", BeforeM),
            ("KeyRange(<raw($), raw($) and b'n'>)", M),
        }.Select(one => Python($"{type}.delete_range", $"{kv}.delete_range({one.Range})")
            .Is(Rejected, Rejected, Rejected, one.ForM)),
        Python($"{type}.delete_range", $"{kv}.delete_range(tuples.range_of(<$>))")
            .Is(Nothing, Nothing, Rejected, Nothing),
        Python($"{type}.delete_range", $"{kv}.delete_range(KeyRange.all())").Is(None, None, All, None),
    ];

    private static ArgumentRow[] KeyMessageRows(string service) =>
    [
        Message<DeleteRequest, WriteResponse>($"{service}.Delete", """{<"key":$>}""").Is(Rejected, None, Rejected, M),
        Write($"{service}.Write", MutationKind.Delete, """<,"key":$>""").Is(Rejected, None, Rejected, M),
        Write($"{service}.Write", MutationKind.CompareAndDelete, ""","expected":{"value":"dg=="}<,"key":$>""")
            .Is(Rejected, None, Rejected, M),
        Write($"{service}.Transact", MutationKind.Delete, """<,"key":$>""").Is(Rejected, None, Rejected, M),
        Write($"{service}.Transact", MutationKind.CompareAndDelete, ""","expected":{"value":"dg=="}<,"key":$>""")
            .Is(Rejected, None, Rejected, Rejected),
        Write($"{service}.Transact", MutationKind.DeleteRange, """<,"key":$>""").Is(Rejected, None, Rejected, Rejected),
    ];

    /// <summary>An option that is left out is an open side.</summary>
    private static ArgumentRow[] RangeRows(string command, Subject subject, string did, string withoutRange) =>
    [
        Command($"{command} <--prefix $>").On(subject).Is(Rejected, None, withoutRange, $"{did} m"),
        Command($"{command} --prefix=$").On(subject).Is(Rejected, None, None, $"{did} m"),
        Command($"{command} --prefix text:$").On(subject).Is(Rejected, None, None, $"{did} m"),
        Command($"{command} --end n <--start $>").On(subject).Is(Rejected, None, $"{did} a m", $"{did} m"),
        Command($"{command} --start a <--end $>").On(subject).Is(Rejected, None, $"{did} a m z", $"{did} a"),
    ];
}
