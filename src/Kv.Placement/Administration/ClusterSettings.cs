using System.Globalization;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Placement.Administration;

/// <summary>
/// Settings, placement rules and paused schedulers. They are recorded in the system region, so that every driver
/// decides alike.
/// </summary>
internal sealed class ClusterSettings(Leadership lead)
{
    private const int SpreadByMax = 6;
    private const int RuleLabelsMax = 16;

    private readonly RulesReview _review = new(lead);
    private SettingsRecord _record = Default();

    /// <summary>The settings that this store was started with, changed by those of the cluster.</summary>
    public PlacementOptions Options { get; private set; } = lead.Driver.Started;

    public Rules Rules => _record.Rules;

    public bool IsPaused(string scheduler) => _record.PausedSchedulers.Contains(scheduler);

    /// <summary>Takes the replicated state; <see cref="Apply()"/> has to follow.</summary>
    public void Load(SettingsRecord record) => _record = record;

    public void Apply()
    {
        Apply(_record);
        foreach (PlacementSetting setting in PlacementSetting.All)
        {
            long started = setting.Get(lead.Driver.Started);
            if (started != setting.Get(Options) && started != setting.Get(new PlacementOptions()))
            {
                lead.Driver.Log.LogWarning(
                    "the setting {Setting} has no effect: 'kvctl config set' has overridden it with {Value}",
                    setting.Name,
                    setting.Get(Options));
            }
        }
    }

    public void Ask(PauseSchedulerRequest request, Action<Answer<PauseSchedulerResponse>> done) => Change(done, () =>
    {
        if (lead.Schedulers.Find(request.Name) is not { } scheduler)
        {
            string names = string.Join(", ", lead.Schedulers.All.Select(static one => one.Name));
            done(Answer<PauseSchedulerResponse>.No($"there is no scheduler '{request.Name}'; there are {names}"));
            return;
        }

        SettingsRecord settings = _record.Clone();
        settings.PausedSchedulers.Remove(request.Name);
        if (!request.Resume)
        {
            settings.PausedSchedulers.Add(request.Name);
        }

        Record(settings, request.DryRun, done, () => new PauseSchedulerResponse
        {
            Scheduler = lead.Status.Of(scheduler),
        });
    });

    public void Ask(GetRulesRequest request, Action<Answer<GetRulesResponse>> done) =>
        done(new Answer<GetRulesResponse>(new GetRulesResponse
        {
            Rules = Rules,
            Check = request.Check ? _review.Check(Rules) : null,
        }));

    public void Ask(SetRulesRequest request, Action<Answer<SetRulesResponse>> done) => Change(done, () =>
    {
        Rules rules = request.Rules ?? new Rules();
        if (Refuse(rules) is { } refusal)
        {
            done(Answer<SetRulesResponse>.No(refusal));
            return;
        }

        SettingsRecord settings = _record.Clone();
        settings.Rules = rules.Clone();
        Record(settings, request.DryRun, done, () => new SetRulesResponse
        {
            Rules = rules,
            Check = _review.Check(rules),
        });
    });

    public void Ask(ConfigShowRequest request, Action<Answer<ConfigShowResponse>> done)
    {
        var response = new ConfigShowResponse();
        response.Values.AddRange(PlacementSetting.All.Select(Value));
        response.Changes.AddRange(request.History ? _record.Changes.Reverse() : []);
        done(new Answer<ConfigShowResponse>(response));
    }

    /// <summary>Changes a setting; null = the value that the stores were started with.</summary>
    public void Set(string name, long? value, bool dryRun, string user,
        Action<Answer<ConfigSetResponse>> done) => Change(done, () =>
    {
        PlacementSetting? setting = PlacementSetting.Find(name);
        string? refusal =
            setting is null ? $"there is no setting '{name}' that can be changed while the cluster runs"
            : value is { } wanted ? setting.Refuse(wanted)
            : null;
        if (refusal is not null)
        {
            done(Answer<ConfigSetResponse>.No(refusal));
            return;
        }

        SettingsRecord settings = _record.Clone();
        settings.Values.Remove(name);
        if (value is { } set)
        {
            settings.Values[name] = set;
        }

        settings.Changes.Add(new ConfigChange
        {
            Name = name,
            User = user,
            Before = Text(setting!.Get(Options)),
            After = value is { } after ? Text(after) : "",
            UnixMs = (ulong)lead.Driver.Clock.GetUtcNow().ToUnixTimeMilliseconds(),
        });
        while (settings.Changes.Count > Options.HistoryCountMax)
        {
            settings.Changes.RemoveAt(0);
        }

        Record(settings, dryRun, done, () => new ConfigSetResponse { Value = Value(setting) });
    });

    private static SettingsRecord Default()
    {
        var rules = new Rules();
        rules.SpreadBy.Add(["zone", "rack", "host"]);
        return new SettingsRecord { Rules = rules };
    }

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    private static string? Refuse(Rules rules) =>
        rules.SpreadBy.Count > SpreadByMax ? $"peers are spread by {SpreadByMax} labels at most"
        : rules.SpreadBy.Distinct().Count() < rules.SpreadBy.Count ? "a label is named twice to spread by"
        : rules.SpreadBy.Any(static name => name.Length is 0 or > StoreWishes.LabelLengthMax)
            || rules.Required.Concat(rules.LeadersPrefer).Any(static label =>
                label.Key.Length is 0 or > StoreWishes.LabelLengthMax
                || label.Value.Length is 0 or > StoreWishes.LabelLengthMax)
            ? $"a label has a name, and a value where one is wanted, of up to {StoreWishes.LabelLengthMax} letters"
        : rules.Required.Count + rules.LeadersPrefer.Count > RuleLabelsMax
            ? $"rules name {RuleLabelsMax} labels at most"
        : null;

    /// <summary>Each change builds on the one before, so it waits until that is recorded.</summary>
    private void Change<T>(Action<Answer<T>> done, Action ask)
        where T : class => lead.AfterRecord(PlacementRecords.SettingsKey, done, ask);

    private ConfigValue Value(PlacementSetting setting) => new()
    {
        Name = setting.Name,
        Value = Text(setting.Get(Options)),
        Help = setting.Help,
        Set = _record.Values.ContainsKey(setting.Name),
        Started = Text(setting.Get(lead.Driver.Started)),
    };

    private void Record<T>(SettingsRecord settings, bool dryRun, Action<Answer<T>> done, Func<T> answer)
        where T : class
    {
        if (dryRun)
        {
            done(new Answer<T>(answer()));
            return;
        }

        lead.Records.Write(PlacementRecords.SettingsKey, settings, committed =>
        {
            if (committed)
            {
                Apply(settings);
                done(new Answer<T>(answer()));
                return;
            }

            if (lead.Records.IsOpen(PlacementRecords.SettingsKey))
            {
                // The change was refused to its caller, so it must not take effect with the next one.
                lead.Records.Write(PlacementRecords.SettingsKey, _record);
            }

            done(Answer<T>.No("the change may not have been recorded; try again"));
        });
    }

    /// <summary>A value that this version does not allow is ignored: another version has set it.</summary>
    private void Apply(SettingsRecord settings)
    {
        _record = settings;
        Options = lead.Driver.Started;
        foreach (PlacementSetting setting in PlacementSetting.All)
        {
            if (settings.Values.TryGetValue(setting.Name, out long value) && setting.Refuse(value) is null)
            {
                Options = setting.With(Options, value);
            }
        }

        foreach (StoreEntry store in lead.Stores.All)
        {
            lead.Stores.ApplyRules(store);
        }

        lead.Rounds.NoteNews();
        lead.Rounds.Hurry();
        foreach (RegionEntry region in lead.Regions.All)
        {
            lead.Rounds.CheckSoon(region.Descriptor.Id);
        }
    }
}
