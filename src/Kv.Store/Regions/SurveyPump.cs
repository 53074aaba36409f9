// Owns questions about how a region's data lies, which take the engine longer than the raft loop can wait.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Regions;

internal sealed class SurveyPump : Pump
{
    private readonly IEngine _engine;
    private readonly SizeEstimates _sizes;
    private readonly QuotaSurvey _quotas;
    private readonly Action<RegionHandle> _sized;
    private readonly Mailbox<Action> _mailbox;

    // Set by the durability loop, cleared by this one.
    private bool _isEstimateDue;

    public SurveyPump(IEngine engine, SizeEstimates sizes, QuotaSurvey quotas, Action<RegionHandle> sized)
    {
        _engine = engine;
        _sizes = sizes;
        _quotas = quotas;
        _sized = sized;

        // One per order of placement or long log, and those are few; and one for the sizes.
        _mailbox = new(this, int.MaxValue);
    }

    public override string Name => "survey";

    /// <summary>
    /// Finds <paramref name="count"/> keys that cut a region into parts of even size; fewer when it holds too few keys.
    /// </summary>
    public void FindSplitKeys(RegionDescriptor region, int count, Action<IReadOnlyList<byte[]>> done) =>
        _mailbox.Post(() => done(Unless<IReadOnlyList<byte[]>>(() => SplitKeyFinder.Find(_engine, region, count), [])));

    /// <summary>Calls back if the region's rows have fewer bytes. It reads no more than that.</summary>
    public void IfSmaller(RegionDescriptor region, long bytes, Action then) => _mailbox.Post(() =>
    {
        if (Unless(() => DataSize.IsBelow(_engine, region, bytes), damaged: false))
        {
            then();
        }
    });

    /// <summary>Estimates the sizes of the next regions. Calls that come before that has begun count as one.</summary>
    public void EstimateSizes()
    {
        if (!Interlocked.Exchange(ref _isEstimateDue, true))
        {
            _mailbox.Post(() =>
            {
                Volatile.Write(ref _isEstimateDue, false);
                _sizes.Step(OnSized);
                _quotas.Plan();
            });
        }
    }

    private void OnSized(RegionHandle region, bool countsKeys)
    {
        if (countsKeys)
        {
            region.EstimatedKeys = Unless(
                () => KeyEstimate.Of(_engine, region.Descriptor, region.EstimatedBytes), region.EstimatedKeys);
        }

        _sized(region);
    }

    /// <summary>What there is to say of damaged data; the raft loop hears of it from the engine.</summary>
    private static T Unless<T>(Func<T> ask, T damaged)
    {
        try
        {
            return ask();
        }
        catch (EngineDamagedException)
        {
            return damaged;
        }
    }

    public override bool RunOnce()
    {
        List<Action> mail = _mailbox.Drain();
        foreach (Action ask in mail)
        {
            ask();
        }

        return _quotas.CountSlice() || mail.Count > 0;
    }
}
