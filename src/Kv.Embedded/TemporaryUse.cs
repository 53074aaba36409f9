using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Embedded;

/// <summary>
/// Decides whether an application runs for a test or a tool, and so gets a store in memory. Mistaking a real instance
/// for one would lose its data, so only well-known programs count, and anything else has to ask.
/// </summary>
internal sealed class TemporaryUse(IServiceCollection services, IHostEnvironment environment)
{
    public const string Key = "Temporary";

    private const string InMemoryHttp = "Microsoft.AspNetCore.TestHost.TestServer";
    private const string TestFactory = "Microsoft.AspNetCore.Mvc.Testing";

    /// <summary>The entry assemblies of tools that run an application's entry point.</summary>
    private static readonly string[] Tools =
    [
        "GetDocument.Insider", "ef", "dotnet-swagger", "dotnet-nswag", "NSwag.AspNetCore.Launcher",
        "dotnet-aspnet-codegenerator-design",
    ];

    /// <summary>The providers through which a test passes its own settings.</summary>
    private static readonly string[] SetInCode =
        ["MemoryConfigurationProvider", "CommandLineConfigurationProvider", "ChainedConfigurationProvider"];

    /// <summary>Why the store is temporary; null = it is not.</summary>
    /// <exception cref="InvalidOperationException">The setting is neither true nor false.</exception>
    public string? FindReason(IConfiguration configuration)
    {
        IConfigurationSection setting = configuration.GetSection($"{InstancePlan.Section}:{Key}");
        if (StoreSettings.FlagOf(setting) is { } isTemporary)
        {
            return isTemporary ? $"{setting.Path} is true" : null;
        }

        string? program = Assembly.GetEntryAssembly()?.GetName().Name;
        if (Tools.Contains(program, StringComparer.Ordinal))
        {
            return $"the tool {program} runs the application";
        }

        return IsTest(program) && !HasOwnDirectory(configuration) ? "a test runs the application" : null;
    }

    /// <summary>
    /// Whether the test has chosen the directory, and not the project's files or the developer's shell.
    /// </summary>
    private static bool HasOwnDirectory(IConfiguration configuration)
    {
        const string DataKey = $"{InstancePlan.Section}:Data";
        if (configuration[DataKey] is not { Length: > 0 } data || configuration is not IConfigurationRoot root)
        {
            return false;
        }

        return root.Providers
            .Where(provider => provider.TryGet(DataKey, out string? value) && value == data)
            .All(static provider => SetInCode.Contains(provider.GetType().Name, StringComparer.Ordinal));
    }

    private bool IsTest(string? program)
    {
        if (services.Any(static one => !one.IsKeyedService && one.ImplementationType?.FullName == InMemoryHttp))
        {
            return true;
        }

        // A WebApplicationFactory with Kestrel.
        return environment.ApplicationName != program
            && AppDomain.CurrentDomain.GetAssemblies().Any(static one => one.GetName().Name == TestFactory);
    }
}
