using System.Net;
using System.Text.RegularExpressions;

namespace Kv.Cluster.Tests.Clicker;

/// <summary>A user of the sample, with one cookie and one antiforgery token for all instances.</summary>
internal sealed class Player(string name) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private string _token = "";
    private int _sent;
    private int _acknowledged;

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    public async Task SignInAsync(string url)
    {
        _token = TokenOf(await _http.GetStringAsync($"{url}/sign-in"));
        using HttpResponseMessage response = await PostAsync($"{url}/sign-in");
        Assert.Equal(HttpStatusCode.Found, response.StatusCode);
        _token = TokenOf(await _http.GetStringAsync(url));
    }

    public async Task ClickAsync(string url)
    {
        Interlocked.Increment(ref _sent);
        try
        {
            using HttpResponseMessage response = await PostAsync($"{url}/click");
            if (response.StatusCode != HttpStatusCode.InternalServerError)
            {
                Assert.Equal(
                    (HttpStatusCode.Found, "/"), (response.StatusCode, response.Headers.Location?.OriginalString));
                Interlocked.Increment(ref _acknowledged);
            }
        }
        catch (HttpRequestException e)
        {
            Interlocked.Add(ref _sent, e.HttpRequestError == HttpRequestError.ConnectionError ? -1 : 0);
        }
    }

    /// <summary>Asserts that no acknowledged click is lost and none counts twice, and returns the bonuses.</summary>
    public async Task<int> CheckAsync(string url)
    {
        int least = Acknowledged;
        Match score = Regex.Match(await _http.GetStringAsync(url), @"(\d+) clicks, (\d+) bonuses");
        Assert.InRange(int.Parse(score.Groups[1].Value), least, Volatile.Read(ref _sent));
        return int.Parse(score.Groups[2].Value);
    }

    public void Dispose() => _http.Dispose();

    private static string TokenOf(string page) => Regex.Match(page, "value=\"([^\"]+)\"").Groups[1].Value;

    private Task<HttpResponseMessage> PostAsync(string url) => _http.PostAsync(
        url,
        new FormUrlEncodedContent(
            [new("name", name), new("password", "secret"), new("__RequestVerificationToken", _token)]));
}
