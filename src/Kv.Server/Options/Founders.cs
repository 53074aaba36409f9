using Google.Protobuf;
using Kv.Os;
using Kv.Placement;
using Kv.Placement.Founding;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Server.Options;

/// <summary>The bootstrap that cluster.founders and its related settings describe.</summary>
internal static class Founders
{
    private const string AdminName = "root";
    private const int TokenCharsMin = 32;
    private const int TokenCharsMax = 256;

    /// <summary>Whether this store takes part in the bootstrap. With cluster.join it only joins.</summary>
    public static bool Include(ServerOptions options) =>
        options.Join.Count == 0 && options.Founders.Contains(PeerAddress.Normalise(options.PeerAddress));

    /// <summary>The setting by which an empty store bootstraps a cluster of itself; null = it does not.</summary>
    public static string? BootstrapsAloneBy(ServerOptions options) =>
        options.Seeds.Count == 0 && !options.WaitForInit ? "cluster.founding=auto"
        : IsOnlyFounder(options) ? "only itself in cluster.founders"
        : null;

    /// <summary>With cluster.founding=wait no store bootstraps alone, not even as the only founder.</summary>
    public static ServerOptions ApplyWait(ServerOptions options) =>
        options.WaitForInit && IsOnlyFounder(options) ? options with { Founders = [] } : options;

    /// <exception cref="FormatException">The list is not valid.</exception>
    public static string[] Parse(IEnumerable<string> values)
    {
        string[] addresses = [.. values.Select(SettingText.Address)];
        return FoundingWish.Read(new InitRequest { Founders = { addresses } }, out _) is not null
            ? addresses
            : throw new FormatException($"an odd number of different addresses, up to {FoundingWish.FoundersMax}");
    }

    /// <exception cref="StartException">The settings contradict each other.</exception>
    public static void Check(ServerOptions options)
    {
        if (options.Founders.Contains(PeerAddress.Normalise(options.ClientAddress)))
        {
            throw Invalid($"cluster.founders takes peer addresses, and {options.ClientAddress} is a client address");
        }

        if (options.Founders.Count > 0 && options.Engine == EngineKind.Memory)
        {
            throw Invalid("engine memory serves a cluster of this store alone: it takes no cluster.founders");
        }

        if (options.AdminTokenFile is not null && options.Founders.Count == 0 && BootstrapsAloneBy(options) is null)
        {
            throw Invalid(
                "remove cluster.adminTokenFile: it is for a store that bootstraps by itself. A cluster that exists "
                    + "keeps its administrator, and a waiting store gets one from 'kvctl cluster init --admin'");
        }

        if (options.AdminTokenFile is not null && options.IsExposed)
        {
            throw Invalid($"cluster.adminTokenFile: {Access.AccessService.Exposed}");
        }
    }

    /// <exception cref="StartException">The token or the split keys are not valid.</exception>
    public static InitRequest RequestOf(ServerOptions options)
    {
        var request = new InitRequest { Founders = { options.Founders } };
        request.InitialSplitKeys.Add(options.InitialSplitKeys.Select(static key => ByteString.CopyFrom(key)));
        if (options.AdminTokenFile is { } path)
        {
            request.Admin = AdminName;
            request.AdminTokenSha256 = Tokens.Hash(ReadToken(path));
        }

        return FoundingWish.Read(request, out string error) is null ? throw Invalid(error) : request;
    }

    private static bool IsOnlyFounder(ServerOptions options) => options.Founders.Count == 1 && Include(options);

    private static string ReadToken(string path)
    {
        string token;
        try
        {
            token = CommonFiles.ReadStrictText(path, 16 * TokenCharsMax).Trim();
        }
        catch (InvalidDataException e)
        {
            throw Invalid($"cluster.adminTokenFile {path} {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Invalid(
                $"cluster.adminTokenFile cannot be read: {e.Message} An empty founder needs it for a bootstrap; to "
                + "join an existing cluster without it, set cluster.join");
        }

        if (token.Length is < TokenCharsMin or > TokenCharsMax || token.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            throw Invalid(
                $"cluster.adminTokenFile {path} must hold {TokenCharsMin} to {TokenCharsMax} random ASCII characters "
                + "without spaces, such as the output of 'openssl rand -hex 32'");
        }

        return token.StartsWith(Tokens.StorePrefix, StringComparison.Ordinal)
            ? throw Invalid($"cluster.adminTokenFile {path} holds a store token")
            : token;
    }

    private static StartException Invalid(string why) => new(ExitCode.Configuration, why);
}
