namespace Kv.Runner;

internal sealed class UsageException(string message) : Exception(message);
