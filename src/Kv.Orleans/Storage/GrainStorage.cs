using Kv.Client;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace Kv.Orleans.Storage;

/// <summary>
/// Grain state, as one key each. A write whose outcome is unknown throws the client's exception and keeps the ETag:
/// reported as a conflict, it would be repeated although it may have taken effect.
/// </summary>
internal sealed class GrainStorage(
    string name, KeySpace keys, IGrainStorageSerializer serializer, IActivatorProvider activators) : IGrainStorage
{
    private readonly string _prefix = keys.KeyOf($"state/{KeySpace.Escape(name)}/");

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        string key = KeyOf(stateName, grainId);
        ValueWithRevision? stored = await keys.Client.GetWithRevisionAsync(key, cancellationToken);
        if (stored is not { } found)
        {
            Reset(grainState);
            return;
        }

        grainState.State = Deserialize<T>(key, found.Value) ?? NewState<T>();
        grainState.ETag = ETags.Of(found.Revision);
        grainState.RecordExists = true;
    }

    public async Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        string key = KeyOf(stateName, grainId);
        ReadOnlyMemory<byte> value = serializer.Serialize(grainState.State).ToMemory();

        // Orleans's serializer writes values that it refuses to read, which would show only at the next activation.
        Deserialize<T>(key, value);

        KvExpectation expected = ExpectationOf(key, grainState.ETag);
        ConditionalReceipt receipt = await keys.Client.CompareAndPutAsync(key, expected, value, cancellationToken);
        if (!receipt.Applied)
        {
            throw Conflict(key, grainState.ETag, receipt.Current);
        }

        grainState.ETag = ETags.Of(receipt.Revision);
        grainState.RecordExists = true;
    }

    public async Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        string key = KeyOf(stateName, grainId);
        KvExpectation expected = ExpectationOf(key, grainState.ETag);
        if (expected == KvExpectation.Absent)
        {
            if (await keys.Client.GetWithRevisionAsync(key, cancellationToken) is { } stored)
            {
                throw Conflict(key, grainState.ETag, stored);
            }
        }
        else if (await keys.Client.CompareAndDeleteAsync(key, expected, cancellationToken) is { Applied: false } failed)
        {
            throw Conflict(key, grainState.ETag, failed.Current);
        }

        Reset(grainState);
    }

    /// <summary>Without an ETag the key must be absent, or two activations would overwrite each other.</summary>
    private KvExpectation ExpectationOf(string key, string? eTag) => string.IsNullOrEmpty(eTag)
        ? KvExpectation.Absent
        : ETags.Expect(eTag) ?? throw Conflict(key, eTag, stored: null);

    private InconsistentStateException Conflict(string key, string? eTag, ValueWithRevision? stored) => new(
        $"the grain state in the key {key} has changed since this activation read it "
            + $"(ServiceId={keys.ServiceId} ProviderName={name})",
        storedEtag: stored is { } found ? ETags.Of(found.Revision) : null,
        currentEtag: eTag);

    private string KeyOf(string stateName, GrainId grainId) =>
        $"{_prefix}{KeySpace.Escape(grainId)}/{KeySpace.Escape(stateName)}";

    private T? Deserialize<T>(string key, ReadOnlyMemory<byte> value)
    {
        try
        {
            return serializer.Deserialize<T>(new BinaryData(value));
        }
        catch (Exception e)
        {
            throw new InvalidOperationException(
                $"the serializer cannot read the state for the key {key} as {typeof(T)}; does each of its types have "
                    + $"[GenerateSerializer]? {e.GetBaseException().Message}",
                e);
        }
    }

    private T NewState<T>() => activators.GetActivator<T>().Create();

    private void Reset<T>(IGrainState<T> grainState)
    {
        grainState.State = NewState<T>();
        grainState.ETag = null;
        grainState.RecordExists = false;
    }
}
