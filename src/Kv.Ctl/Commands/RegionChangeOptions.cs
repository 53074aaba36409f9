using System.CommandLine;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>
/// What is said of a change of a region, for the commands that wait for its end (<c>region …</c>) and for those that
/// only begin it (<c>operator add …</c>). Each method adds the options and returns what makes the request of them.
/// </summary>
internal static class RegionChangeOptions
{
    private const int RegionCountMax = 65;

    public static Func<ParseResult, TransferLeaderRequest> Transfer(Command command)
    {
        IdInput region = IdInput.Region(command);
        IdInput store = IdInput.Store(command, "The id of the store that should lead the region.");
        Option<bool> dryRun = DryRun();
        command.Options.Add(dryRun);
        return parsed => new TransferLeaderRequest
        {
            RegionId = region.Of(parsed),
            StoreId = store.Of(parsed),
            DryRun = parsed.GetValue(dryRun),
        };
    }

    public static Func<ParseResult, SplitRegionRequest> Split(Command command)
    {
        IdInput region = IdInput.Region(
            command, "The region's id; may be left out when a key is given.", isRequired: false);
        Option<byte[][]> keys = CommandArguments.KeysOption(
            "--key", "A new region begins at this key; may be repeated.");
        var count = new Option<int>("--count")
        {
            Description = "The number of equal-sized regions to split into, without --key (default: 2).",
            HelpName = "n",
            CustomParser = result =>
                CommandArguments.Parse(result, text => CommandArguments.Number(text, 2, RegionCountMax)),
        };
        Option<bool> dryRun = DryRun();
        AddTo(command, keys, count, dryRun);
        command.Validators.Add(result =>
        {
            bool hasKeys = result.GetResult(keys) is { Implicit: false };
            if (hasKeys && result.GetResult(count) is { Implicit: false })
            {
                result.AddError("--count is for regions of even size; leave it out when --key is given");
            }
            else if (!hasKeys && !region.IsGiven(result))
            {
                result.AddError("split needs --region, or --key to find the region by");
            }
        });
        return parsed =>
        {
            var request = new SplitRegionRequest
            {
                RegionId = region.Of(parsed),
                Count = (uint)parsed.GetValue(count),
                DryRun = parsed.GetValue(dryRun),
            };
            request.SplitKeys.AddRange((parsed.GetValue(keys) ?? [])
                .Order(KeyOrder.Instance)
                .Select(static key => ByteString.CopyFrom(key)));
            return request;
        };
    }

    public static Func<ParseResult, MergeRegionsRequest> Merge(Command command)
    {
        IdInput region = IdInput.Region(command, "The region to merge.");
        Option<ulong> into = CommandArguments.IdOption(
            "--into", "The neighbour to merge into (default: the smaller one).", isRequired: false);
        Option<bool> dryRun = DryRun();
        AddTo(command, into, dryRun);
        return parsed => new MergeRegionsRequest
        {
            RegionId = region.Of(parsed),
            IntoRegionId = parsed.GetValue(into),
            DryRun = parsed.GetValue(dryRun),
        };
    }

    /// <summary>One change, on one store.</summary>
    public static Func<Command, Func<ParseResult, ChangePeersRequest>> OnePeer(PeerChangeKind kind) => command =>
    {
        IdInput region = IdInput.Region(command);
        IdInput store = IdInput.Store(command, "The id of the replica's store.");
        Option<bool> dryRun = DryRun();
        AddTo(command, dryRun);
        return parsed => ChangePeers(
            region.Of(parsed),
            parsed.GetValue(dryRun),
            [new PeerChange { Kind = kind, StoreId = store.Of(parsed) }]);
    };

    /// <summary>A voter there, then none here, so that the region never has fewer peers.</summary>
    public static Func<ParseResult, ChangePeersRequest> MovePeer(Command command)
    {
        IdInput region = IdInput.Region(command);
        Option<ulong> from = CommandArguments.IdOption("--from", "The store that loses its replica.", isRequired: true);
        Option<ulong> to = CommandArguments.IdOption("--to", "The store that gets the new replica.", isRequired: true);
        Option<bool> dryRun = DryRun();
        AddTo(command, from, to, dryRun);
        command.Validators.Add(result =>
        {
            if (result.GetResult(from) is { } source && result.GetResult(to) is { } target
                && !source.Errors.Any() && !target.Errors.Any() && result.GetValue(from) == result.GetValue(to))
            {
                result.AddError($"--from and --to are both store {result.GetValue(to)}; name two");
            }
        });
        return parsed => ChangePeers(
            region.Of(parsed),
            parsed.GetValue(dryRun),
            [
                new PeerChange { Kind = PeerChangeKind.AddVoter, StoreId = parsed.GetRequiredValue(to) },
                new PeerChange { Kind = PeerChangeKind.Remove, StoreId = parsed.GetRequiredValue(from) },
            ]);
    }

    /// <summary>Several changes: it adds first, so that the region never has fewer peers.</summary>
    public static Func<ParseResult, ChangePeersRequest> ManyPeers(Command command)
    {
        IdInput region = IdInput.Region(command);
        Option<ulong[]> add = CommandArguments.IdsOption("--add", "The stores that get a voting replica.");
        Option<ulong[]> remove = CommandArguments.IdsOption("--remove", "The stores that then lose their replica.");
        Option<bool> dryRun = DryRun();
        AddTo(command, add, remove, dryRun);
        command.Validators.Add(result =>
        {
            if (result.GetResult(add) is not { Implicit: false } && result.GetResult(remove) is not { Implicit: false })
            {
                result.AddError("change-peers needs --add or --remove");
            }
        });
        return parsed => ChangePeers(
            region.Of(parsed),
            parsed.GetValue(dryRun),
            [
                .. Changes(PeerChangeKind.AddVoter, parsed.GetValue(add)),
                .. Changes(PeerChangeKind.Remove, parsed.GetValue(remove)),
            ]);
    }

    private static Option<bool> DryRun() =>
        CommandArguments.DryRun("Checks that the change can start, and shows the unchanged region.");

    private static IEnumerable<PeerChange> Changes(PeerChangeKind kind, ulong[]? stores) =>
        (stores ?? []).Select(store => new PeerChange { Kind = kind, StoreId = store });

    private static ChangePeersRequest ChangePeers(ulong region, bool isDryRun, IEnumerable<PeerChange> changes)
    {
        var request = new ChangePeersRequest { RegionId = region, DryRun = isDryRun };
        request.Changes.AddRange(changes);
        return request;
    }

    private static void AddTo(Command command, params Option[] options)
    {
        foreach (Option option in options)
        {
            command.Options.Add(option);
        }
    }
}
