// A game in which signed-in users click a button, and get a bonus at intervals. Three instances need no other service.
using Kv.Clicker;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.DataProtection;
using Orleans.Configuration;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddKvStore();
builder.Services.AddDataProtection().PersistKeysToKvStore();
builder.UseOrleans(static silo => silo.UseKvClustering().AddKvGrainStorageAsDefault().UseKvReminders());

// Shorter intervals than the defaults of Orleans, so that a bonus and a failover are quick to see.
builder.Services.Configure<ReminderOptions>(builder.Configuration.GetSection("Reminders"));
builder.Services.Configure<ClusterMembershipOptions>(builder.Configuration.GetSection("Membership"));

builder.Services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme)
    .AddCookie(static cookie => cookie.LoginPath = "/sign-in");
builder.Services.AddAuthorization();
builder.Services.AddAntiforgery();
builder.Services.AddSingleton<Accounts>();

WebApplication app = builder.Build();
app.UseAuthentication();
app.UseAuthorization();
app.UseAntiforgery();
Pages.Map(app);
app.MapHealthChecks("/ready");
await app.RunAsync();
