// The JSON of DashboardJson.cs, for the type checker.
interface Cluster {
  unixMs: number;
  id: string;
  state: string;
  servedBy: number;
  findings: { severity: string; kind: string; text: string; next: string }[];
  bounds: number[];
  lastBackupUnixMs: number | null;
  standbyUnixMs: number | null;
  stores: Store[];
  regions: Region[];
  callers: Caller[];
  operators: { regionId: number; kind: string; what: string; reason: string; beganMsAgo: number }[] | null;
}

interface Store {
  info: { id: number; clientAddress: string; httpAddress: string; version: string; labels: Record<string, string> };
  state: string;
  responds: boolean;
  troubles: string[];
  peers: number;
  leaders: number;
  dataBytes: number;
  freeBytes: number;
  misses: number[];
  unstable: number[];
  roundTripUs: Record<number, number>;
  diagnostics: {
    samples: Sample[];
    events: { unixMs: number; level: string; text: string }[];
    slowRequests: SlowRequest[];
  } | null;
}

interface Sample {
  unixMs: number;
  reads: number;
  writes: number;
  failed: number;
  rerouted: number;
  buckets: number[];
  cpuSeconds: number;
  memoryBytes: number;
  freeBytes: number;
}

interface StoreSamples {
  store: number;
  samples: Sample[];
}

interface Caller {
  user: string;
  address: string;
  requestsPerSecond: number;
  requestBytesPerSecond: number;
  responseBytesPerSecond: number;
  rejectionsPerSecond: number;
}

interface Sizes {
  levels: { prefix: string; bytes: number; diskBytes: number }[];
  bytes: number;
  problem: string;
  ageMs: number;
}

interface SlowRequest {
  user: string;
  caller: string;
  unixMs: number;
  operation: string;
  regionId: number;
  error: string;
  timing: { storeId: number; stages: { name: string; nanoseconds: number }[] };
}

/** Keys are hexadecimal; a shortened one ends with an ellipsis. */
interface Region {
  id: number;
  start: string;
  end: string;
  leader: number;
  bytes: number;
  load: number;
}

interface RegionDetail {
  region: Region;
  peers: { store: number; role: string; state: string; lastIndex: number | null; applied: number | null }[];
  explanations: { text: string; next: string }[] | null;
}

type Content = Node | string | number;
