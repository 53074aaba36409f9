// Measures single operations, with their allocations.
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using Kv.Micro;

Summary[] summaries = [.. BenchmarkSwitcher.FromAssembly(typeof(ClientOperations).Assembly).Run(args)];
bool hasFailed = summaries.Any(
    static summary => summary.HasCriticalValidationErrors || summary.Reports.Any(static report => !report.Success));
return hasFailed ? 1 : 0;
