using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Antiforgery;
using Microsoft.AspNetCore.Mvc;

namespace Kv.Clicker;

/// <summary>The game's two pages. Cookies and antiforgery tokens from one instance work on all.</summary>
internal static class Pages
{
    private const int NameLengthMax = 64;

    public static void Map(WebApplication app)
    {
        app.MapGet("/sign-in", static (HttpContext http) => SignInPage(http, "A new name creates an account."));
        app.MapPost("/sign-in", SignInAsync);
        app.MapGet("/", ScorePageAsync).RequireAuthorization();

        // A parameter from the form makes ASP.NET Core check the antiforgery token.
        app.MapPost("/click", static async (IFormCollection form, ClaimsPrincipal user, IGrainFactory grains) =>
        {
            await grains.GetGrain<IPlayerGrain>(user.Identity!.Name!).ClickAsync();
            return Results.Redirect("/");
        }).RequireAuthorization();
    }

    private static async Task<IResult> SignInAsync(
        HttpContext http, Accounts accounts, [FromForm] string? name, [FromForm] string? password)
    {
        if (string.IsNullOrWhiteSpace(name) || name.Length > NameLengthMax || string.IsNullOrEmpty(password))
        {
            return SignInPage(http, $"Enter a name of up to {NameLengthMax} characters, and a password.");
        }

        if (!await accounts.CheckAsync(name, password))
        {
            return SignInPage(http, "That name has another password.");
        }

        var user = new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "password"));
        return Results.SignIn(user, new() { RedirectUri = "/" });
    }

    private static IResult SignInPage(HttpContext http, string hint) => Page(http, "/sign-in", $"""
        <p id="hint">{hint}</p>
        <p><label>Name <input name="name" required></label></p>
        <p><label>Password <input name="password" type="password" required></label></p>
        <button>Sign in</button>
        """);

    private static async Task<IResult> ScorePageAsync(HttpContext http, IGrainFactory grains)
    {
        string name = http.User.Identity!.Name!;
        Score score = await grains.GetGrain<IPlayerGrain>(name).GetScoreAsync();
        return Page(http, "/click", $"""
            <p id="score">{WebUtility.HtmlEncode(name)}: {score.Clicks} clicks, {score.Bonuses} bonuses</p>
            <button>Click</button>
            """);
    }

    private static IResult Page(HttpContext http, string action, string fields)
    {
        AntiforgeryTokenSet tokens = http.RequestServices.GetRequiredService<IAntiforgery>().GetAndStoreTokens(http);
        string html = $"""
            <!doctype html>
            <html lang="en"><title>Clicker</title><h1>Clicker</h1>
            <form method="post" action="{action}">
            <input type="hidden" name="{tokens.FormFieldName}" value="{tokens.RequestToken}">
            {fields}
            </form></html>
            """;
        return Results.Content(html, "text/html; charset=utf-8");
    }
}
