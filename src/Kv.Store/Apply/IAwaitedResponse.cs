namespace Kv.Store.Apply;

/// <summary>The response to a command that a caller of this store waits for. Other commands get none.</summary>
internal interface IAwaitedResponse
{
    /// <summary>Reserves memory for a stored value in the response. False = the response omits the value.</summary>
    /// <param name="bytes">Of the value.</param>
    /// <param name="isReplaced">The write replaces the value, so its caller could not read it later.</param>
    bool TryReserveValue(int bytes, bool isReplaced);
}
