// Runs the built test projects of one tier on any system, for test.sh and test.cmd, from the repository's root.
// With --projects first, it only checks the other arguments, and prints the projects that they select.
using Kv.Runner;

bool onlyLists = args is ["--projects", ..];
try
{
    Selection selection = Selection.Parse(onlyLists ? args[1..] : args);
    if (!onlyLists)
    {
        return await new TierRun(selection).RunAsync();
    }

    Console.WriteLine(string.Join('\n', selection.Projects()));
    return 0;
}
catch (UsageException error)
{
    Console.Error.WriteLine($"test: {error.Message}");
    Console.Error.WriteLine(
        "the arguments are [--sweeps | --clients | --long] [--resume | --failed | PROJECT... AREA...]");
    return 1;
}
