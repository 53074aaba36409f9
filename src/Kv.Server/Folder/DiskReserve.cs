// Owns the reserve of a data folder: a file that holds space and nothing else. It goes when the volume has no space
// left, so that what is under way can end in order and a full store can start, and is made again when there is room.
// Invariant: its space counts as taken also while it is given back, so that making it again makes no store full.
using Kv.Base;
using Kv.Engine;

namespace Kv.Server.Folder;

internal sealed class DiskReserve : Pump
{
    private const string FileName = "RESERVE";
    private const int IntervalMs = 1_000;

    private readonly string _path;
    private readonly long _bytes;
    private readonly long _tightBytes;
    private readonly Func<long> _freeBytes;
    private readonly TimeProvider _clock;
    private readonly Lock _lock = new();
    private Instant _next = Instant.Zero;

    // Changed under the lock, read by any thread.
    private volatile bool _isHeld;

    /// <param name="folder">The data folder; its lock is held.</param>
    /// <param name="bytes">Length of the file; 0 = there is none.</param>
    /// <param name="tightBytes">Free space that engine and log need to go on.</param>
    /// <param name="freeBytes">Free space now.</param>
    /// <param name="clock">For its rhythm.</param>
    public DiskReserve(string folder, long bytes, long tightBytes, Func<long> freeBytes, TimeProvider clock)
    {
        _path = Path.Combine(folder, FileName);
        _bytes = bytes;
        _tightBytes = tightBytes;
        _freeBytes = freeBytes;
        _clock = clock;
        _isHeld = File.Exists(_path);
    }

    public Maintenance Maintenance { get; init; } = Maintenance.Unreported;

    public override string Name => "reserve";

    public override Instant NextDue => _next;

    /// <summary>What the reserve will take as soon as it can.</summary>
    public long MissingBytes => _isHeld ? 0 : _bytes;

    /// <summary>Before anything else writes to the folder: a store that was full needs room to start.</summary>
    public void GiveBackIfTight()
    {
        if (_isHeld && (_freeBytes() < _tightBytes || new FileInfo(_path).Length != _bytes))
        {
            GiveBack();
        }
    }

    /// <summary>Deletes the file. From any thread.</summary>
    public void GiveBack()
    {
        lock (_lock)
        {
            File.Delete(_path);
            _isHeld = false;
        }
    }

    /// <summary>Has the reserve's own thread look now, when so little is free that it may have to go.</summary>
    public void Consider(long freeBytes)
    {
        if (_isHeld && IsGone(freeBytes))
        {
            Wake();
        }
    }

    public override bool RunOnce()
    {
        _next = Instant.Now(_clock).PlusMs(IntervalMs);
        Maintenance.TryRun("keep_reserve", Adjust);
        return false;
    }

    private void Adjust()
    {
        long free = _freeBytes();
        if (_isHeld && IsGone(free))
        {
            GiveBack();
        }
        else if (!_isHeld && _bytes > 0 && free - _bytes >= _tightBytes + _bytes)
        {
            Make();
        }
    }

    private bool IsGone(long freeBytes) => freeBytes < _tightBytes / 4;

    private void Make()
    {
        lock (_lock)
        {
            try
            {
                using FileStream file = new(_path, new FileStreamOptions
                {
                    Mode = FileMode.Create,
                    Access = FileAccess.Write,
                    PreallocationSize = _bytes,
                    BufferSize = 0,
                });
                file.SetLength(_bytes);
                _isHeld = true;
            }
            catch (IOException)
            {
                File.Delete(_path);
                throw;
            }
        }
    }
}
