using Kv.Rpc.Client;

namespace Kv.Client.Hosting;

/// <summary>What all connections to one site share. A token file may be a pipe, so it is opened only once.</summary>
/// <param name="Token">Gives the current token; null = there is none.</param>
/// <param name="Tls">Null = in the clear.</param>
internal sealed record ClientCredentials(Func<string>? Token, GrpcChannelTls? Tls)
{
    public static ClientCredentials Open(KvClientOptions options) =>
        options.Credentials ?? new ClientCredentials(ClientToken.Open(options), ClientTls.Open(options));
}
