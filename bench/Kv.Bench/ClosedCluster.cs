using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Bench;

/// <summary>Access mode on, for a cluster of the benchmark's own. Each user's token is its name.</summary>
internal static class ClosedCluster
{
    public const string User = "load";

    private const int NoisyLimit = 500;
    private const int FloodTickMs = 10;

    public static async Task CloseAsync(IReadOnlyList<string> seeds)
    {
        static AccessUser Named(string name, string role) =>
            new() { Name = name, Roles = { role }, Tokens = { Tokens.Of(Tokens.Hash(name)) } };
        var policy = new AccessPolicy
        {
            Roles = { new AccessRole { Name = "app", Grants = { new AccessGrant { Right = AccessRight.Write } } } },
            Users =
            {
                Named("admin", "admin"), Named(User, "app"),
                new AccessUser(Named("noisy", "app")) { RequestsPerSecond = NoisyLimit },
                new AccessUser { Name = Policy.Anonymous, Roles = { "monitor" } },
            },
        };
        await using var admin = new KvAdmin(new KvClientOptions { Seeds = seeds, Token = "admin" });
        await admin.SetPolicyAsync(new() { Policy = policy });
        await admin.SetPolicyAsync(new() { Policy = new(policy) { Version = 1, Mode = AccessMode.On } });
    }

    /// <summary>Sends a store so many times a user's limit in gets, and ignores the advice to wait.</summary>
    public static async Task FloodAsync(string store, int times, CancellationToken stop)
    {
        using var channel = GrpcChannel.To(store, new GrpcChannelOptions());
        using GrpcDuplexCall<PipelineRequest, PipelineResponse> stream = channel.OpenDuplex(
            new GrpcMethod<PipelineRequest, PipelineResponse>(KvReflection.Descriptor.Services[0], "Pipeline"),
            CancellationToken.None);
        var get = new Request { Get = new() { Key = ByteString.CopyFrom(1), Mode = ReadMode.ReadIndex } };
        var clock = System.Diagnostics.Stopwatch.StartNew();
        for (long sent = 0; times > 0 && !stop.IsCancellationRequested;)
        {
            await Task.Delay(FloodTickMs, CancellationToken.None);
            int due = (int)Math.Min(1_000, (clock.ElapsedMilliseconds * times * NoisyLimit / 1_000) - sent);
            await stream.WriteAsync(
                new() { Token = sent == 0 ? "noisy" : "", Requests = { Enumerable.Repeat(get, due) } });
            for (sent += due; due > 0;)
            {
                due -= (await stream.ReadAsync())!.Responses.Count;
            }
        }
    }
}
