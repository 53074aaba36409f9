namespace Kv.Recovery.Standby;

/// <summary>
/// Reads the waiting steps as a promotion would, so that a delay does not hide one that cannot be applied. New steps
/// are read at once. All are read again when the limits change, and otherwise for a hundredth of the time.
/// </summary>
internal sealed class StepPatrol(IStandby standby, StepReader reader, TimeProvider clock)
{
    private const int RestPerRead = 100;

    /// <summary>A turn ends with the step that exceeds this, so that due steps are not held up.</summary>
    private const long TurnBytes = 64 << 20;

    private RowLimits? _limits;
    private long _roundBegan;
    private TimeSpan _readTime;
    private long _checked;
    private bool _hasFound;

    /// <summary>Returns the new <see cref="AppliedSteps.Obstacle"/>.</summary>
    public async Task<string?> TurnAsync(AppliedSteps applied, long lastSent, CancellationToken cancellationToken)
    {
        long began = clock.GetTimestamp();
        if (_limits != standby.Limits || clock.GetElapsedTime(_roundBegan) > RestPerRead * _readTime)
        {
            (_limits, _roundBegan, _readTime) = (standby.Limits, began, TimeSpan.Zero);
            (_checked, _hasFound) = (0, false);
        }

        _checked = Math.Max(_checked, applied.Number);
        try
        {
            if (!_hasFound && _checked < lastSent)
            {
                await ReadAsync(lastSent, cancellationToken);
            }

            return _checked < lastSent ? applied.Obstacle : null;
        }
        catch (UnusableStepException step)
        {
            _hasFound = true;
            return await reader.DescribeAsync(step, applied, cancellationToken);
        }
        finally
        {
            _readTime += clock.GetElapsedTime(began);
        }
    }

    private async Task ReadAsync(long lastSent, CancellationToken cancellationToken)
    {
        long bytes = 0;
        await foreach (StepPart part in reader.ReadAsync(_checked + 1, lastSent, cancellationToken))
        {
            bytes += part.Bytes;
            if (part.Header is not null)
            {
                _checked = part.Number;
                if (bytes >= TurnBytes)
                {
                    return;
                }
            }
        }
    }
}
