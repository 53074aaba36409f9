using Kv.Testing.Files;

namespace Kv.Simulation;

/// <summary>All that a store's disks held at one moment of its life.</summary>
/// <param name="Engine">The engine's side.</param>
/// <param name="Files">The log's side.</param>
/// <param name="Tick">The newest tick that the engine held.</param>
/// <param name="Frame">The newest frame of the log.</param>
public sealed record SimFolderImage(SimEngineDisk Engine, MemoryFileSystem Files, ulong Tick, ulong Frame);
