namespace Kv.Placement.Founding;

/// <summary>The store's settings contradict what runs at an address that they name. The store has to exit.</summary>
public sealed class MisplacedStoreException(string message) : Exception(message);
