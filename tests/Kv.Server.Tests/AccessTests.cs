using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Google.Protobuf;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Store.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class AccessTests : IDisposable
{
    private readonly TestFolder _folder = new();
    private readonly StepClock _clock = new();
    private readonly AuditLog _audit;
    private readonly AccessGuard _guard;
    private readonly Caller _cart;

    public AccessTests()
    {
        _audit = new AuditLog(_folder["audit.log"], _clock, NullLogger.Instance, fileBytesMax: 1_000);
        _guard = new AccessGuard(new LocalPolicy(), _clock, _audit.Add, _ => { }, new(new(), _clock));
        _cart = new Caller(_guard, "10.0.0.7:5", "secret", []);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Limits_AllowASecondsWorth_NameThemselves_AndSpareRenewals()
    {
        Set(new AccessUser { Roles = { "admin" }, RequestsPerSecond = 10, BytesPerSecond = 1_000, Watches = 1 });

        Assert.Equal(10, Enumerable.Range(0, 100).Count(_ => _cart.Admit(Get("a")) is null));
        Assert.EndsWith("10 requests per second on this store; retry in 100 ms", _cart.Admit(Get("a"))!.Message);
        Assert.Null(
            _cart.Admit(new() { Write = new() { Mutations = { new Mutation { Kind = MutationKind.Touch } } } }));
        _clock.Seconds++;
        _cart.Filter(new Response { Get = new() { Value = ByteString.CopyFrom(new byte[2_500]) } });
        Assert.InRange(_cart.Admit(Get("a"))!.ServerIsBusy.RetryAfterMs, 1_500u, 1_600u);
        _clock.Seconds += 2;
        Assert.Null(_cart.Admit(Get("a")));
        _cart.BeginWatch(_guard.Shares.Polls, out RegionError? first);
        _cart.BeginWatch(_guard.Shares.Watches, out RegionError? second);
        Assert.Equal((null, "1 watches"), (first, second?.ServerIsBusy.Reason));
    }

    [Fact]
    public void WatchLimit_CountsWatchesFromBeforeTheLimitsWereChanged()
    {
        Set(new AccessUser { Roles = { "admin" } });
        Action? first = _cart.BeginWatch(_guard.Shares.Watches, out _);
        Set(new AccessUser { Roles = { "admin" }, RequestsPerSecond = 500, Watches = 1 });

        Assert.Null(_cart.BeginWatch(_guard.Shares.Watches, out _));
        first!();
        Assert.NotNull(_cart.BeginWatch(_guard.Shares.Watches, out _));
    }

    [Fact]
    public void RejectedRetries_DoNotProlongTheWait()
    {
        Set(new AccessUser { Roles = { "admin" }, BytesPerSecond = 1_000 });
        Assert.Null(_cart.Admit(Get(new string('k', 1_500))));

        for (int i = 0; i < 100; i++)
        {
            _cart.Filter(new Response { Error = _cart.Admit(Get("a")) });
        }

        _clock.Seconds++;
        Assert.Null(_cart.Admit(Get("a")));
    }

    [Fact]
    public void Audit_WithABadPath_FailsBeforeItsFirstLine()
    {
        var audit = new AuditLog(_folder["missing/audit.log"], _clock, NullLogger.Instance);

        audit.Flush(isLast: false);

        Assert.Contains("missing", audit.Failure);
    }

    [Fact]
    public async Task Audit_WhoseWriteHangs_FailsUntilItEnds()
    {
        using System.Diagnostics.Process mkfifo = TestScope.Start(new("mkfifo", [_folder["audit.log"]]));
        await mkfifo.WaitForExitAsync(TestContext.Current.CancellationToken);
        var writer = new Thread(() => _audit.Flush(isLast: false)) { IsBackground = true };
        writer.Start();

        while (_audit.Failure is null)
        {
            _clock.Seconds++;
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        Assert.Contains("has not ended for 5 s", _audit.Failure);
        using var reader = new FileStream(_folder["audit.log"], FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        writer.Join();
        Assert.Null(_audit.Failure);
    }

    [Fact]
    public void Audit_TakesADetailThatWasTruncatedInsideACharacter()
    {
        _audit.Add(new AuditEvent(_cart.Identity, "", "SetRules", AuditOutcome.Done, default) { Detail = "a\ud83d" });

        Assert.StartsWith("a", Assert.Single(Lines()).GetProperty("detail").GetString());
    }

    [Fact]
    public void Audit_KeepsAKeyInOneField_AndCountsRepeats()
    {
        const string Key = "a\",\"user\":\"ann\"}\r\n{\u2028";
        Set(new AccessUser());

        Assert.All(Enumerable.Range(0, 50_000), _ => Assert.DoesNotContain('\n', _cart.Admit(Get(Key))!.Message));

        Assert.Equal([$"cart {Key} 1", $"cart {Key} 49999"], Lines().Select(
            line => $"{line.GetProperty("user")} {line.GetProperty("key")} {line.GetProperty("count")}"));
    }

    [Fact]
    public void Audit_InAFlood_KeepsAdministration_SaysWhatItDropped_AndRotates()
    {
        var read = new AuditEvent(_cart.Identity, "", "get", AuditOutcome.Allowed, default);
        Enumerable.Repeat(read, 10_005).Append(read with { Detail = "drain" }).ToList().ForEach(_audit.Add);

        JsonElement[] lines = Lines();

        Assert.Equal("drain 5", $"{lines[^2].GetProperty("detail")} {lines[^1].GetProperty("count")}");
        _audit.Add(read);
        Assert.Single(Lines());
        Assert.Equal(lines.Length, File.ReadAllLines(_folder["audit.log.1"]).Length);
    }

    [Fact]
    public void ExpiredToken_GetsTheAnswerOfAWrongOne_AndADeniedAskStaysInDoubt()
    {
        Set(new AccessUser { Roles = { "admin" } }, expiresUnixMs: 1);

        Assert.Equal(new Caller(_guard, "", "wrong", []).Admit(Get("a")), _cart.Admit(Get("a")));
        Assert.True(_cart.Admit(new Request { Step = new() { Kind = StepKind.Ask } })!.MaybeApplied);
    }

    [Theory]
    [InlineData("cart", false, "cart")]
    [InlineData("spiffe://shop/cart", false, "cart")]
    [InlineData("shop", false, "anonymous")]
    [InlineData("cart", true, "anonymous")]
    public void Certificate_IsAUserByCommonNameOrUri_UnlessItIsAStores(string bound, bool isOfStore, string user)
    {
        Set(new AccessUser { Certificates = { bound } });
        using var key = ECDsa.Create();
        var request = new CertificateRequest("CN=cart, O=shop", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("shop");
        names.AddUri(new Uri("spiffe://shop/cart"));
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        var http = new DefaultHttpContext { Connection = { ClientCertificate = certificate } };

        Assert.Equal(user, new Callers(_guard, _ => isOfStore).Of(http, _guard.Shares.Store).Identity.User.Name);
    }

    private static Request Get(string key) => new() { Get = new() { Key = ByteString.CopyFromUtf8(key) } };

    private void Set(AccessUser user, long expiresUnixMs = 0)
    {
        user.Name = "cart";
        user.Tokens.Add(new AccessToken(Tokens.Of(Tokens.Hash("secret"))) { ExpiresUnixMs = expiresUnixMs });
        ulong version = _guard.Local.Current.Version + 1;
        _guard.Local.Offer(new AccessPolicy { Version = version, Mode = AccessMode.On, Users = { user } });
    }

    private JsonElement[] Lines()
    {
        _audit.Flush(isLast: true);
        return [.. File.ReadLines(_folder["audit.log"]).Select(line => JsonElement.Parse(line))];
    }
}
