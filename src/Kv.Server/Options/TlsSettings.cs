using Kv.Server.Ports;

namespace Kv.Server.Options;

/// <summary>The files of the store's certificate, and what clients have to show.</summary>
internal sealed record TlsSettings(string Certificate, string Authorities, string? Key, CallerCertificate Clients);
