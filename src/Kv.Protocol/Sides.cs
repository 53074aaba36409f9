using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>
/// The rules for the sides of unsafe recoveries (Side law). No method changes its arguments, and null is the side of a
/// cluster that was never recovered.
/// </summary>
public static class Sides
{
    /// <summary>The command that resumes the writes of a side.</summary>
    public const string ChooseCommand = "kvctl unsafe choose";

    /// <summary>Whether each side has had a recovery that gave up a store which a recovery of the other kept.</summary>
    public static bool AreOpposed(Side? own, Side? other) =>
        own is not null && other is not null && !own.Equals(other) && Opposing(own, other).Any();

    /// <summary>Whether a recovery of the side has continued without the store.</summary>
    public static bool HasLost(Side? side, ulong store) =>
        side?.Recoveries.Any(recovery => recovery.LostStores.Contains(store)) == true;

    /// <summary>An opponent that keeps the side from accepting writes, a chosen one first; null = none.</summary>
    public static Opponent? FindUndecided(Side? side) =>
        side?.Opponents.Where(static opponent => opponent.ChoiceCount == 0).MaxBy(IsChosen);

    /// <summary>An opponent that accepts writes as this side does; null = there is none.</summary>
    public static Opponent? FindChosenToo(Side? side) =>
        side?.Opponents.FirstOrDefault(static opponent => opponent.ChoiceCount > 0 && IsChosen(opponent));

    /// <summary>Whether the opponent was met as a chosen side, since this side was last chosen.</summary>
    public static bool IsChosen(Opponent opponent) => opponent.ChosenBefore > opponent.ChoiceCount;

    /// <summary>The side after a recovery.</summary>
    public static Side WithRecovery(Side? side, IEnumerable<ulong> kept, IEnumerable<ulong> lost)
    {
        var recovery = new SideRecovery { KeptStores = { kept.Order() }, LostStores = { lost.Order() } };
        return side?.Recoveries.Any(known => !recovery.LostStores.Except(known.LostStores).Any()) == true
            ? side
            : Merge(side, new Side { Recoveries = { recovery } });
    }

    /// <summary>The side after it has met a store of an opposing one at this client address.</summary>
    public static Side WithOpponent(Side own, Side other, string address)
    {
        var met = new Opponent { Recoveries = { Opposing(own, other) }, ClientAddress = address };
        if (other.Opponents.Any(seen => seen.ChoiceCount > 0 && seen.Recoveries.Intersect(own.Recoveries).Any()))
        {
            met.ChosenBefore = 1 + own.Opponents.Where(known => AreSame(known, met))
                .Select(static known => known.ChoiceCount).DefaultIfEmpty().Max();
        }

        return Merge(own, new Side { Opponents = { met } });
    }

    /// <summary>The side after an administrator has chosen it over all opponents that it has met.</summary>
    public static Side Chosen(Side side)
    {
        Side chosen = side.Clone();
        foreach (Opponent opponent in chosen.Opponents)
        {
            opponent.ChoiceCount = Math.Max(1, Math.Max(opponent.ChoiceCount, opponent.ChosenBefore));
        }

        return chosen;
    }

    /// <summary>What two stores of one side know together. The order and repetition of merges do not matter.</summary>
    public static Side Merge(Side? own, Side other)
    {
        own ??= new Side();
        List<Opponent> opponents = [];
        foreach (Opponent next in own.Opponents.Concat(other.Opponents))
        {
            Opponent[] same = [next, .. opponents.Where(known => AreSame(known, next))];
            opponents.RemoveAll(known => AreSame(known, next));
            opponents.Add(new Opponent
            {
                Recoveries = { Sorted(same.SelectMany(static one => one.Recoveries)) },
                ClientAddress = same.Select(static one => one.ClientAddress).Min(StringComparer.Ordinal),
                ChoiceCount = same.Max(static one => one.ChoiceCount),
                ChosenBefore = same.Max(static one => one.ChosenBefore),
            });
        }

        return new Side
        {
            Recoveries = { Sorted(own.Recoveries.Concat(other.Recoveries)) },
            Opponents = { Sorted(opponents) },
        };
    }

    /// <summary>Describes the fault of a side that has met this opponent, and has not been chosen.</summary>
    public static string DescribeUndecided(Opponent opponent) => IsChosen(opponent)
        ? "these stores have outdated data, because two unsafe recoveries have split the cluster, and "
            + $"{opponent.ClientAddress} is a store of the other side, which an administrator has chosen"
        : $"the cluster rejects writes, because two unsafe recoveries have split it, and {opponent.ClientAddress} is a "
            + "store of the other side";

    /// <summary>What the administrator of a side does that has met this opponent, and has not been chosen.</summary>
    public static string AdviceForUndecided(Opponent opponent) => IsChosen(opponent)
        ? "point applications at that side, export what you need from this one with --any-site, then stop its stores "
            + "and erase their directories"
        : $"export both sides, then run '{ChooseCommand}' on the one that should continue";

    /// <summary>Describes the fault of a chosen side whose opponent was chosen too.</summary>
    public static string DescribeChosenToo(Opponent opponent) =>
        $"both sides of two unsafe recoveries were chosen, and accept different writes: {opponent.ClientAddress} is a "
            + "store of the other side";

    /// <summary>The recoveries of the other side that oppose one of the own.</summary>
    private static IEnumerable<SideRecovery> Opposing(Side own, Side other) => other.Recoveries.Where(
        theirs => own.Recoveries.Any(ours =>
            ours.KeptStores.Intersect(theirs.LostStores).Any() && theirs.KeptStores.Intersect(ours.LostStores).Any()));

    /// <summary>A side keeps its recoveries, whatever stores it gains or loses later.</summary>
    private static bool AreSame(Opponent one, Opponent other) => one.Recoveries.Intersect(other.Recoveries).Any();

    private static IEnumerable<T> Sorted<T>(IEnumerable<T> messages)
        where T : IMessage =>
        messages.Distinct().OrderBy(static one => one.ToByteString().ToBase64(), StringComparer.Ordinal);
}
