using Kv.Protocol.V1;

namespace Kv.Ctl.Output;

/// <summary>What placement goes by: schedulers, settings, rules; and its explanations.</summary>
internal static partial class AdminReports
{
    public static Report Schedulers(IEnumerable<SchedulerStatus> schedulers) =>
        new Report().List(SchedulerRows(schedulers));

    public static Report SchedulerChanged(SchedulerStatus scheduler, bool isDone) =>
        new Report().Fact("recorded", "done", Cell.Of(isDone)).List(SchedulerRows([scheduler]));

    /// <summary>The settings that govern a scheduler.</summary>
    public static Report SchedulerSettings(SchedulerStatus scheduler, IEnumerable<ConfigValue> values) =>
        new Report()
            .Fact("scheduler", "name", Cell.Of(scheduler.Name))
            .Fact("is for", "does", Cell.Of(scheduler.Does))
            .Fact("does now", "state", Cell.OfOrNone(scheduler.State))
            .List(ConfigRows(values));

    public static Report Config(IEnumerable<ConfigValue> values) => new Report().List(ConfigRows(values));

    public static Report ConfigChanged(ConfigValue value, bool isDone) =>
        new Report().Fact("recorded", "done", Cell.Of(isDone)).List(ConfigRows([value]));

    public static Report ConfigHistory(ConfigShowResponse answer)
    {
        // Scripts of clusters without users keep their columns.
        Column[] who = answer.Changes.Any(static change => change.User.Length > 0) ? [new("user", "user")] : [];
        var list = new ReportList(
            "changes",
            [
                new("when", "unix_ms"), new("setting", "name", IsWhole: true), new("before", "before"),
                new("after", "after"), .. who,
            ]);
        foreach (ConfigChange change in answer.Changes)
        {
            list.Rows.Add(
                [
                    Cell.Time(change.UnixMs), Cell.Of(change.Name), Cell.OfOrNone(change.Before),
                    change.After.Length > 0 ? Cell.Of(change.After) : Cell.None with { Table = "taken back" },
                    .. who.Select(_ => Cell.OfOrNone(change.User)),
                ]);
        }

        return new Report().List(list);
    }

    public static Report Rules(Rules rules) => RuleFacts(new Report(), rules);

    /// <summary>Rules that hold now, or with <paramref name="isDone"/> false could, and how they are kept.</summary>
    public static Report RulesChanged(SetRulesResponse answer, bool isDone) => CheckFacts(
        RuleFacts(new Report().Fact("recorded", "done", Cell.Of(isDone)), answer.Rules ?? new Rules()),
        answer.Check ?? new RulesCheck());

    public static Report RulesKept(RulesCheck check) => CheckFacts(new Report(), check);

    public static Report Explained(ExplainResponse answer) =>
        new Report()
            .Fact("about", "subject", Cell.Of(answer.Subject))
            .List(ExplanationRows(answer.Explanations));

    private static ReportList SchedulerRows(IEnumerable<SchedulerStatus> schedulers)
    {
        var list = new ReportList(
            "schedulers",
            [
                new("scheduler", "name", IsWhole: true), new("paused", "paused"), new("open", "open", IsNumber: true),
                new("begun", "begun", IsNumber: true), new("does now", "state"), new("is for", "does"),
            ]);
        foreach (SchedulerStatus status in schedulers)
        {
            list.Rows.Add(
                [
                    Cell.Of(status.Name), Cell.Of(status.Paused), Cell.Of(status.Open), Cell.Of(status.Begun),
                    Cell.OfOrNone(status.State), Cell.Of(status.Does),
                ]);
        }

        return list;
    }

    private static ReportList ConfigRows(IEnumerable<ConfigValue> values)
    {
        var list = new ReportList(
            "values",
            [
                new("setting", "name", IsWhole: true), new("value", "value"), new("changed", "set"),
                new("started with", "started"), new("means", "help"),
            ]);
        foreach (ConfigValue value in values)
        {
            list.Rows.Add(
                [
                    Cell.Of(value.Name), Cell.Of(value.Value), Cell.Of(value.Set), Cell.OfOrNone(value.Started),
                    Cell.Of(value.Help),
                ]);
        }

        return list;
    }

    private static Report RuleFacts(Report report, Rules rules) =>
        report
            .Fact("peers spread by", "spread_by", Cell.List(rules.SpreadBy))
            .Fact("peers require", "required", Cell.Labels(rules.Required))
            .Fact("leaders prefer", "leaders_prefer", Cell.Labels(rules.LeadersPrefer));

    private static Report CheckFacts(Report report, RulesCheck check) =>
        report
            .Fact("regions looked at", "regions", Cell.Of(check.Regions))
            .Fact("peers in one place", "shared_place", Cell.Of(check.SharedPlace))
            .Fact("of these unavoidable", "unavoidable", Cell.Of(check.Unavoidable))
            .Fact("peers without a required label", "misplaced", Cell.Of(check.Misplaced))
            .Fact("led elsewhere than preferred", "leaders_elsewhere", Cell.Of(check.LeadersElsewhere))
            .Fact("examples", "examples", Cell.Lines(check.Examples))
            .Fact("warnings", "warnings", Cell.Lines(check.Warnings));

    // For people the first word says whether to act, and the last line how.
    private static ReportList ExplanationRows(IEnumerable<Explanation> explanations)
    {
        var list = new ReportList(
            "explanations",
            [
                new("why", "text"), new("left", "ms_left"), new("next", "next"), new("blocks", "blocks"),
                new("reason", "reason"),
            ])
        {
            IsText = true,
        };
        foreach (Explanation one in explanations)
        {
            Cell text = Cell.Of(one.Text);
            list.Rows.Add(
                [
                    one.Blocks ? text with { Table = "BLOCKED: " + one.Text } : text,
                    one.MsLeft == 0 ? Cell.None : Cell.Ms(one.MsLeft),
                    Cell.OfOrNone(one.Next),
                    Cell.Of(one.Blocks) with { Table = Cell.None.Table },
                    Cell.Of(one.Reason) with { Table = Cell.None.Table },
                ]);
        }

        return list;
    }
}
