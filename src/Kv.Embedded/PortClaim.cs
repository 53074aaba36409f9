using Kv.Os;

namespace Kv.Embedded;

/// <summary>Consecutive loopback ports for one store, which no other store chooses meanwhile.</summary>
internal sealed class PortClaim : IDisposable
{
    /// <summary>Below the ports that Linux gives to outgoing connections, which could take one in a restart.</summary>
    private const int PortMin = 20_000;
    private const int BlockCount = 4_000;
    private const int AttemptsMax = 100;

    private readonly IDisposable?[] _claims;

    private PortClaim(IDisposable?[] claims, int port)
    {
        _claims = claims;
        Address = new MemberAddress("127.0.0.1", port);
    }

    public MemberAddress Address { get; }

    /// <exception cref="InvalidOperationException">No ports are free.</exception>
    public static PortClaim Take()
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            int port = PortMin + (Random.Shared.Next(BlockCount) * MemberAddress.PortCount);
            IDisposable?[] claims = [.. Enumerable.Range(port, MemberAddress.PortCount).Select(LoopbackPort.TryClaim)];
            var block = new PortClaim(claims, port);
            if (!claims.Contains(null))
            {
                return block;
            }

            block.Dispose();
        }

        throw new InvalidOperationException($"KvStore finds no free loopback ports from {PortMin} on");
    }

    public void Dispose() => Array.ForEach(_claims, static claim => claim?.Dispose());
}
