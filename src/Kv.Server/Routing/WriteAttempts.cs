// Owns the attempts of one request that tries a conditional write of one key until it succeeds or gives up. With an
// idempotency key, the attempts of all copies of the request have one outcome: the first success, or the first giving
// up (Once law).
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <param name="call">Of the request.</param>
/// <param name="key">That the attempts write.</param>
/// <param name="meaning">The same for all copies of the request, and for no other request.</param>
internal sealed class WriteAttempts(RoutedCall call, ByteString key, Mutation[] meaning)
{
    private readonly TransactionId? _once = call.OnceOf(RequestOf(meaning, isTentative: true));

    /// <summary>The outcome is "applied", "condition failed", or "aborted" if a copy has given up.</summary>
    public async ValueTask<WriteResult> TryAsync(params Mutation[] mutations)
    {
        Request request = RequestOf(mutations, isTentative: _once is not null);
        await call.AdmitAsync(request);
        return call.Charge(await call.RelayAsync(request, _once)).Write;
    }

    /// <summary>Returns the revision if a copy has succeeded. Otherwise none will.</summary>
    public async ValueTask<ulong?> GiveUpAsync()
    {
        // The caller needs the right for the write, also if it has made no attempt.
        await call.AdmitAsync(RequestOf(meaning, isTentative: false));
        if (_once is null)
        {
            return null;
        }

        var ask = new Request { Step = new TransactionStep { Kind = StepKind.Ask, Key = key } };
        WriteResult first = (await call.RelayAsync(ask, _once)).Write;
        return first.Outcome == WriteOutcome.Applied ? first.Revision : null;
    }

    /// <summary>
    /// Runs the request. A quota, a full disk or a mode may reject its reads and other writes, which cannot see its
    /// outcome. Then that of a copy counts.
    /// </summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> request, Func<WriteResult, T> ofOutcome)
    {
        try
        {
            return await request();
        }
        catch (Exception cause) when (RoutedWrites.RejectsOnlyNewWrites(cause))
        {
            if (await call.FindOutcomeAsync(key, _once) is not { } first)
            {
                throw;
            }

            return ofOutcome(first);
        }
    }

    private static Request RequestOf(Mutation[] mutations, bool isTentative) =>
        new() { Write = new WriteCommand { Mutations = { mutations }, IsTentative = isTentative } };
}
