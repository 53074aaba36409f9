using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace Kv.Rpc;

/// <summary>
/// One method of a service with the types of its messages, for callers that treat many methods alike: what protoc
/// generates has a class member for each. Immutable; make one per method and keep it.
/// </summary>
public sealed class GrpcMethod<TRequest, TResponse>
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>Throws <see cref="ArgumentException"/> when the service has no such method or its messages are of other
    /// types.</summary>
    public GrpcMethod(ServiceDescriptor service, string name)
        : this(service.FindMethodByName(name)
            ?? throw new ArgumentException($"service {service.FullName} has no method '{name}'", nameof(name)))
    {
    }

    /// <summary>
    /// For a short-lived client: to build a file's descriptor takes as long as the rest of its start.
    /// </summary>
    public GrpcMethod(
        MethodType kind, string service, string name, MessageParser<TRequest> requests,
        MessageParser<TResponse> responses)
    {
        Method = new Method<TRequest, TResponse>(kind, service, name, MarshallerOf(requests), MarshallerOf(responses));
        Responses = responses;
    }

    private GrpcMethod(MethodDescriptor method)
        : this(
            KindOf(method), method.Service.FullName, method.Name,
            ParserOf<TRequest>(method, method.InputType, "requests"),
            ParserOf<TResponse>(method, method.OutputType, "responses"))
    {
    }

    /// <summary>The method for gRPC's own classes.</summary>
    public Method<TRequest, TResponse> Method { get; }

    internal MessageParser<TResponse> Responses { get; }

    private static MethodType KindOf(MethodDescriptor method) =>
        (method.IsClientStreaming, method.IsServerStreaming) switch
        {
            (false, false) => MethodType.Unary,
            (false, true) => MethodType.ServerStreaming,
            (true, false) => MethodType.ClientStreaming,
            (true, true) => MethodType.DuplexStreaming,
        };

    private static MessageParser<T> ParserOf<T>(MethodDescriptor method, MessageDescriptor message, string what)
        where T : class, IMessage<T> => message.Parser as MessageParser<T> ?? throw new ArgumentException(
            $"{what} of method {method.FullName} are {message.FullName}, not {typeof(T).Name}");

    private static Marshaller<T> MarshallerOf<T>(MessageParser<T> parser)
        where T : class, IMessage<T> => new(Write, context => parser.ParseFrom(context.PayloadAsReadOnlySequence()));

    private static void Write<T>(T message, SerializationContext context)
        where T : class, IMessage<T>
    {
        context.SetPayloadLength(message.CalculateSize());
        message.WriteTo(context.GetBufferWriter());
        context.Complete();
    }
}
