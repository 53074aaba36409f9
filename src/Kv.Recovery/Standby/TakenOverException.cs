namespace Kv.Recovery.Standby;

/// <summary>Ends a service that must not be restarted, since it would take over again from its successor.</summary>
internal sealed class TakenOverException() : Exception("a newer process of this service has taken the standby over");
