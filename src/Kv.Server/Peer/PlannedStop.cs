// Owns whether another store has stopped on purpose, for all lanes to it: until it is back, its absence is no reason
// for a warning. Any thread may use it.
namespace Kv.Server.Peer;

internal sealed class PlannedStop
{
    /// <summary>With this a store ends the streams of the others when it stops on purpose.</summary>
    public const string Notice = "the store was asked to stop";

    private volatile bool _isOn;

    public bool IsOn => _isOn;

    public void OnStreamEnded(string detail)
    {
        if (detail == Notice)
        {
            _isOn = true;
        }
    }

    public void OnStreamOpened() => _isOn = false;
}
