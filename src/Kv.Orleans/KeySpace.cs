using System.Net;
using System.Text;
using Kv.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Kv.Orleans;

/// <summary>
/// The keys of one Orleans service. Each part of a key is escaped, so that the grain a/b with the state c is not the
/// grain a with the state b/c.
/// </summary>
internal sealed class KeySpace(IKvClient client, string prefix, string serviceId)
{
    private readonly string _root = $"{prefix}{Escape(serviceId)}/";

    public IKvClient Client => client;

    public string ServiceId { get; } = serviceId;

    /// <exception cref="OrleansConfigurationException">The host has no such client.</exception>
    public static KeySpace Of(IServiceProvider services, KvProviderOptions options)
    {
        IKvClient? client = options.ServiceKey is { } key
            ? services.GetKeyedService<IKvClient>(key)
            : services.GetService<IKvClient>();
        if (client is null)
        {
            string advice = options.ServiceKey is null
                ? "builder.AddKvStore() for an embedded cluster, or services.AddKvClient() for a separate one"
                : $"services.AddKeyedKvClient(\"{options.ServiceKey}\")";
            throw new OrleansConfigurationException($"KvStore's Orleans providers need a client: call {advice}");
        }

        return new KeySpace(
            client, options.Prefix, services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId);
    }

    public static string Escape(string part) => Escape(Encoding.UTF8.GetBytes(part));

    /// <summary>Two parts: the grain's type and its key.</summary>
    public static string Escape(GrainId grain) => $"{Escape(grain.Type.AsSpan())}/{Escape(grain.Key.AsSpan())}";

    public static byte[] Unescape(string part)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(part);
        return WebUtility.UrlDecodeToBytes(bytes, 0, bytes.Length);
    }

    /// <param name="path">Escaped parts, separated by slashes.</param>
    public string KeyOf(string path) => _root + path;

    /// <summary>Percent-encodes, and leaves what is common in names and addresses readable.</summary>
    private static string Escape(ReadOnlySpan<byte> part)
    {
        var text = new StringBuilder(part.Length);
        foreach (byte one in part)
        {
            if (one is > (byte)' ' and <= (byte)'~' and not ((byte)'/' or (byte)'%' or (byte)'+'))
            {
                text.Append((char)one);
            }
            else
            {
                text.Append('%').Append(Convert.ToHexString([one]));
            }
        }

        return text.ToString();
    }
}
