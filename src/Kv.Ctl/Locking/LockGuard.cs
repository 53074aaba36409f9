// Owns the processes of 'kvctl lock -- COMMAND'. The guard is a second kvctl, between the first and the command.
// Invariant: every descendant has ended before the lock's deadline, even if the first kvctl is killed or suspended. The
// command stays in kvctl's process group, and so keeps the terminal; the guard leaves it, and so survives its end.
using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Os;
using Kv.Recovery.Text;

namespace Kv.Ctl.Locking;

internal sealed class LockGuard(GuardLink link, long graceMs)
{
    /// <summary>The first argument of a guard. Its socket, its grace period in ms and the command follow.</summary>
    public const string Argument = "__guard";

    private const int CannotRun = 126;
    private const int NotFound = 127;

    /// <summary>For filters such as <c>tee</c>, which end by themselves just after the command.</summary>
    private const int LingerMs = 500;

    private const int LookMsMax = 20;

    // A short command ends soon, and the witness just after it. So the time between looks grows from both events.
    private int _lookMs = 1;
    private int _command;
    private int? _status;
    private int _group;

    // Stays in the command's process group and blocks signals, to show which were sent to the whole group. Those have
    // reached the command, and a second one would interrupt its cleanup. Not above 0 = there is none.
    private int _witness;
    private long _deadline;
    private long _killAt = long.MaxValue;
    private long _lingerUntil = long.MaxValue;
    private bool _isOrphaned;

    public static int Run(string[] args)
    {
        using var link = new GuardLink(int.Parse(args[0], CultureInfo.InvariantCulture));
        Posix.Rename("lock-guard\0"u8);
        Posix.AdoptOrphans();
        try
        {
            new LockGuard(link, long.Parse(args[1], CultureInfo.InvariantCulture)).Supervise(args[2..]);
        }
        finally
        {
            ProcessTree.KillAll();
        }

        return ExitCode.Success;
    }

    private void Supervise(string[] words)
    {
        // kvctl has sent the first deadline already.
        ReadMessages(TimeSpan.Zero, once: true);
        bool isExpired = GuardLink.NowMs >= _deadline;
        if (!isExpired && TryStart(words))
        {
            _group = Posix.LeaveGroup();
            StartWitness();
            while (Reap() && GuardLink.NowMs < Math.Min(_killAt, _deadline))
            {
                long now = GuardLink.NowMs;
                bool isLate = now >= _deadline - graceMs;
                if (_killAt == long.MaxValue && (isLate || _isOrphaned || now >= _lingerUntil))
                {
                    isExpired = isLate && _status is null;
                    _killAt = now + graceMs;
                    EndWitness();
                    ProcessTree.SignalAll(UnixSignal.Terminate);
                }

                ReadMessages(TimeSpan.FromMilliseconds(_lookMs), once: false);
                _lookMs = Math.Min(2 * _lookMs, LookMsMax);
            }

            isExpired |= _status is null;
            ProcessTree.KillAll();
        }

        link.Send(isExpired ? GuardMessage.Expired : GuardMessage.Exited, _status ?? 0);
    }

    private bool TryStart(string[] words)
    {
        _command = Posix.Spawn(words, blocked: []);
        if (_command == -Posix.NotExecutableFormat)
        {
            // A shell runs a script without a "#!" line itself.
            _command = Posix.Spawn(["/bin/sh", "-c", "exec \"$0\" \"$@\"", .. words], blocked: []);
        }

        if (_command < 0)
        {
            bool isMissing = _command == -Posix.NoSuchFile;
            string reason = isMissing && !words[0].Contains('/', StringComparison.Ordinal)
                ? "command not found"
                : Marshal.GetPInvokeErrorMessage(-_command);
            Console.Error.WriteLine(MessageText.OneLine($"kvctl: {words[0]} cannot be run: {reason}"));
            _status = (isMissing ? NotFound : CannotRun) << 8;
        }

        return _command > 0;
    }

    /// <summary>Reaps the children that have ended, and returns whether any is left.</summary>
    private bool Reap()
    {
        int id;
        while ((id = Posix.TryReap(out int status)) > 0)
        {
            _witness = id == _witness ? 0 : _witness;
            if (id == _command && _status is null)
            {
                _status = status;
                _lingerUntil = GuardLink.NowMs + LingerMs;
                _lookMs = 1;
                EndWitness();
            }
        }

        return id == 0;
    }

    private void ReadMessages(TimeSpan timeout, bool once)
    {
        if (_isOrphaned)
        {
            Thread.Sleep(timeout);
        }

        for (; !_isOrphaned && link.Receive(timeout) is (GuardMessage message, long number); timeout = TimeSpan.Zero)
        {
            _isOrphaned = message == GuardMessage.Closed;
            _deadline = message == GuardMessage.Deadline ? number : _deadline;
            if (message == GuardMessage.Signal && _status is null)
            {
                PassOn((int)number);
            }

            if (once)
            {
                return;
            }
        }
    }

    private void PassOn(int signal)
    {
        if (_witness > 0 && Posix.IsPending(_witness, signal))
        {
            EndWitness();
            StartWitness();
        }
        else
        {
            UnixSignal.Send(_command, signal);
        }
    }

    private void StartWitness() =>
        _witness = _group > 0 ? Posix.Spawn(["/bin/sleep", "2147483647"], GuardLink.Signals, group: _group) : 0;

    private void EndWitness()
    {
        _ = _witness > 0 && UnixSignal.Send(_witness, UnixSignal.Kill);
        _witness = 0;
    }
}
