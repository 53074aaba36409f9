using Kv.Os;

namespace Kv.Client.Hosting;

/// <summary>A token file, which is read again from time to time while it is used. Thread-safe.</summary>
internal sealed class ClientToken(string path, TimeProvider clock)
{
    /// <summary>A request carries a token that was in the file at most so long ago.</summary>
    public const int StaleMsMax = 100;

    private const int CharsMax = 256;

    private volatile string _token = Read(path);
    private long _readAt = clock.GetTimestamp();

    /// <summary>The source of the current token; null = the client has none.</summary>
    public static Func<string>? Open(KvClientOptions options) => options switch
    {
        { Token: not null, TokenFile: not null } =>
            throw new KvInvalidRequestException("Token", "Token: set Token or TokenFile, not both"),
        { TokenFile: { } file } => new ClientToken(file, options.Clock).Current,
        { Token: { } given } when Check(given, "Token") is var token => () => token,
        _ => options.TokenSource,
    };

    public static string Read(string path)
    {
        try
        {
            return Check(CommonFiles.ReadStrictText(path, 16 * CharsMax), $"the token file {path}");
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException)
        {
            throw new KvInvalidRequestException(
                "TokenFile",
                path.StartsWith("kv_", StringComparison.Ordinal) && path.Length > 64
                    ? "a token was given as the name of the token file"
                    : e is InvalidDataException ? $"the token file {path} {e.Message}"
                    : $"the token file {path} cannot be read: {(Directory.Exists(path) ? "a directory" : e.Message)}");
        }
    }

    private static string Check(string text, string source) =>
        text.Trim() is { Length: > 0 and <= CharsMax } token && token.All(static one => one is > ' ' and <= '~')
            ? token
            : throw new KvInvalidRequestException(
                "Token", $"{source} must hold one word of 1 to {CharsMax} ASCII characters");

    private string Current()
    {
        if (clock.GetElapsedTime(_readAt).TotalMilliseconds >= StaleMsMax)
        {
            _readAt = clock.GetTimestamp();
            try
            {
                // A named pipe has no length, and opening it again would block.
                var file = new FileInfo(path);
                file = (FileInfo?)file.ResolveLinkTarget(returnFinalTarget: true) ?? file;
                _token = file.Length > 0 ? Read(path) : _token;
            }
            catch (Exception e) when (e is KvInvalidRequestException or IOException or UnauthorizedAccessException)
            {
                // The file is being replaced.
            }
        }

        return _token;
    }
}
