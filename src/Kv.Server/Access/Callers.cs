using System.Formats.Asn1;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Grpc.Core;
using Kv.Protocol.Access;
using Kv.Store.Access;
using Kv.Store.Sharing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Access;

/// <summary>Reads the credentials of a gRPC call or an HTTP request. Thread-safe.</summary>
/// <param name="guard">Checks the callers.</param>
/// <param name="isOfStore">A store's certificate is never a user's identity (Access law).</param>
internal sealed class Callers(AccessGuard guard, Func<X509Certificate2, bool> isOfStore)
{
    private const string StoreHeader = "kv-store-token";
    private const string CallerHeader = "kv-caller";
    private const string CommonName = "2.5.4.3";
    private const string AlternativeNames = "2.5.29.17";

    private static readonly Asn1Tag UriTag = new(TagClass.ContextSpecific, 6);

    private readonly ConditionalWeakTable<X509Certificate2, string[]> _names = [];

    public AccessGuard Guard => guard;

    /// <summary>The caller of a request; <paramref name="connection"/> is its tenant if it is no user.</summary>
    public Caller Of(HttpContext http, Tenant connection)
    {
        IHeaderDictionary headers = http.Request.Headers;
        string? token = TokenOf(headers.Authorization);
        return (string?)headers[StoreHeader] is { } store && $"{headers[CallerHeader]}".Split(' ') is var parts
            && guard.Local.Current.Identify(Tokens.Hash(store), [], 0).User.Name == Policy.StoreUser
                ? new Caller(guard, parts[0], token, [.. parts.Skip(1).Select(Uri.UnescapeDataString)])
                {
                    Connection = connection,
                }
                : new Caller(guard, AddressOf(http), token, NamesOf(http)) { Connection = connection };
    }

    /// <summary>
    /// The headers of a call that this store forwards. The store token only vouches for the caller's address and
    /// certificate: the call has the caller's rights (Access law).
    /// </summary>
    public Metadata HeadersFor(HttpContext http, string storeToken)
    {
        string caller = string.Join(' ', [AddressOf(http), .. NamesOf(http).Select(Uri.EscapeDataString)]);
        var headers = new Metadata { { StoreHeader, storeToken }, { CallerHeader, caller } };
        if ((string?)http.Request.Headers.Authorization is { } authorization)
        {
            headers.Add("authorization", authorization);
        }

        return headers;
    }

    private static string AddressOf(HttpContext http) =>
        new IPEndPoint(http.Connection.RemoteIpAddress ?? IPAddress.None, http.Connection.RemotePort).ToString();

    /// <summary>With Basic the password is the token. A malformed header is a wrong token.</summary>
    private static string? TokenOf(string? header) => header?.Split(' ', 2, StringSplitOptions.TrimEntries) switch
    {
        null => null,
        [var scheme, var token] when scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase) => token,
        [var scheme, var pair] when scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            && System.Buffers.Text.Base64.IsValid(pair) =>
            Encoding.UTF8.GetString(Convert.FromBase64String(pair)).Split(':', 2)[^1],
        _ => "",
    };

    private static IEnumerable<string> UrisOf(X509Certificate2 certificate)
    {
        AsnReader? names = certificate.Extensions[AlternativeNames] is { } extension
            ? new AsnReader(extension.RawData, AsnEncodingRules.BER).ReadSequence()
            : null;
        while (names is { HasData: true })
        {
            if (names.PeekTag() == UriTag)
            {
                yield return Encoding.UTF8.GetString(names.PeekContentBytes().Span);
            }

            names.ReadEncodedValue();
        }
    }

    private string[] NamesOf(HttpContext http) =>
        http.Connection.ClientCertificate is { } certificate ? _names.GetValue(certificate, NamesOf) : [];

    private string[] NamesOf(X509Certificate2 certificate) => isOfStore(certificate) ? [] :
    [
        .. UrisOf(certificate),
        .. certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(static part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .Select(static part => part.GetSingleElementValue() ?? ""),
    ];
}
