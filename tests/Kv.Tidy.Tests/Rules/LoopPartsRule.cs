using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>
/// A new part of the raft loop takes its dependencies through its constructor, so that the cycle among the older parts
/// does not grow. Other threads reach those parts only by mail.
/// </summary>
public static partial class LoopPartsRule
{
    /// <summary>This list only gets shorter.</summary>
    private static readonly string[] OlderParts =
    [
        "ApplyDelays", "ApplyResults", "Campaigns", "Comparisons", "DataHealing", "ForgottenPeers", "Greetings",
        "Inbox", "IndexReads", "Inspection", "LeaderTransfers", "Leaderships", "LogCuts", "LogHandOver",
        "MembershipChanges", "Merges", "Newcomers", "Orders", "Outbox", "PeerLifecycle", "PeerTicks", "ProgressWatch",
        "Readies", "Recoveries", "RegionChanges", "RegionSleep", "Removals", "Reports", "SnapshotInstalls", "Splits",
        "StoppedPeers", "StoreContacts", "StoreRoom", "Tombstones", "ViewOpenings", "WriteProposals",
    ];

    private static readonly string[] Owners = ["LocalStore", "RaftLoop", "LoopParts"];

    public static IEnumerable<Finding> Check(SourceFile file)
    {
        string name = Path.GetFileNameWithoutExtension(file.Path);
        if (!file.IsIn("Kv.Store") || Owners.Contains(name) || OlderParts.Contains(name))
        {
            yield break;
        }

        for (int i = 0; i < file.Lines.Length; i++)
        {
            if (Use().IsMatch(file.Lines[i]))
            {
                yield return file.At(i + 1, "loop-parts", "take only the parts that are needed, or post to the loop");
            }
        }
    }

    [GeneratedRegex(@"\bLoopParts \w|[rR]aft\.Parts\b")]
    private static partial Regex Use();
}
