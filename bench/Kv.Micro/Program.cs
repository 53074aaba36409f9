// Measures single operations, with their allocations: see docs/reference/performance.md.
using BenchmarkDotNet.Running;
using Kv.Micro;

BenchmarkSwitcher.FromAssembly(typeof(ClientOperations).Assembly).Run(args);
