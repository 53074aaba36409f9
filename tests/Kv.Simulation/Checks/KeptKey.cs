namespace Kv.Simulation.Checks;

/// <summary>
/// The history of a key that is put once with a TTL, and that one transaction keeps if it still finds it. A key that is
/// kept was never absent, and an absent one stays so (Expiry law).
/// </summary>
internal sealed class KeptKey(long id, Action<string> problem)
{
    private bool _isKept;
    private bool _isDeleting;

    /// <summary>Below all ranges that others delete.</summary>
    public byte[] Key { get; } = [0, (byte)'e', .. BitConverter.GetBytes(id)];

    /// <summary>In the last region, so that the transaction needs an intent on <see cref="Key"/>.</summary>
    public byte[] FarKey { get; } = [0xff, 0xff, (byte)'e', .. BitConverter.GetBytes(id)];

    public bool WasAbsent { get; private set; }

    public void OnKept()
    {
        _isKept = true;
        Check();
    }

    public void OnDeleting() => _isDeleting = true;

    /// <param name="isFound">The result of the read.</param>
    /// <param name="wasAbsent"><see cref="WasAbsent"/> when the read began.</param>
    public void OnRead(bool isFound, bool wasAbsent)
    {
        if (isFound && wasAbsent)
        {
            problem($"the key of operation {id} was read as expired, and came back (Expiry law)");
        }

        WasAbsent |= !isFound && !_isDeleting;
        Check();
    }

    private void Check()
    {
        if (_isKept && WasAbsent)
        {
            problem($"the key of operation {id} was read as expired, and a transaction kept it (Expiry law)");
        }
    }
}
