using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Rpc;

namespace Kv.Ctl.Tests.Fakes;

/// <summary>Answers of kv.v1.Admin that a test makes up; what it does not make up fails.</summary>
internal sealed class MadeUpAdministration : IAdminCalls
{
    private readonly Dictionary<object, Delegate> _answers = [];

    /// <summary>From now on the method answers so.</summary>
    public void Answer<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, Func<TRequest, TResponse> answer)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => _answers[method] = answer;

    public async ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        AdminRoute route,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        _answers.TryGetValue(method, out Delegate? answer)
            ? await ValueTask.FromResult(((Func<TRequest, TResponse>)answer)(request))
            : throw new KvUnavailableException("no store is reachable");

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
