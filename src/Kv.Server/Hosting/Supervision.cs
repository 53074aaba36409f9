using Kv.Os;
using Kv.Server.Options;

namespace Kv.Server.Hosting;

/// <summary>
/// The store's side of <c>--supervised</c>. On its output it writes <c>started</c> once its ports listen and its data
/// is open. It responds to each line of input with <c>ready</c>, or with why it is not. The end of the input stops the
/// store: unlike a signal, that also arrives when the supervisor is killed, and never earlier. While the stop waits for
/// a quorum, the store writes <c>waiting</c> again and again. It waits only while the supervisor lives.
/// </summary>
internal sealed class Supervision(TextReader input, TextWriter output, Action stop)
{
    private readonly Func<bool> _hasSupervisorDied = ThisSystem.Processes.WatchParent();
    private volatile Readiness? _readiness;
    private int _hasStarted;

    /// <summary>Begins to read the input, and returns the options that report to the supervisor.</summary>
    public ServerOptions Begin(ServerOptions options)
    {
        new Thread(Respond) { Name = "kv-supervision", IsBackground = true }.Start();
        return options with
        {
            OnState = OnState,
            OnStopDelayed = options.OnStopDelayed + (() => output.WriteLine("waiting")),
            HasSupervisorDied = _hasSupervisorDied,
            OnReadiness = readiness => _readiness = readiness,

            // No cluster can expect a store that has neither founders nor a fixed address.
            ListenFirstMs = options.Seeds.Count == 0 ? 0 : options.ListenFirstMs,
        };
    }

    private void OnState(string? whyNotServing)
    {
        bool isStopping = whyNotServing?.StartsWith(Readiness.Stopping, StringComparison.Ordinal) == true;
        if (whyNotServing != Readiness.Starting && !isStopping && Interlocked.Exchange(ref _hasStarted, 1) == 0)
        {
            output.WriteLine("started");
        }
    }

    private void Respond()
    {
        while (input.ReadLine() is not null)
        {
            string? whyNot = _readiness is { } readiness ? readiness.WhyNot : Readiness.Starting;
            output.WriteLine(whyNot is null ? "ready" : $"not ready: {whyNot.ReplaceLineEndings(" ")}");
        }

        stop();
    }
}
