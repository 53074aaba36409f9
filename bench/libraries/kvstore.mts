import { Client, Range } from "kvstore";
import { addresses, drive } from "./driver.mjs";

const kv = new Client({ seeds: addresses, timeoutMs: 60_000 });

await drive({
  get: async (key) => (await kv.get(key))?.value.length,
  put: (key, value) => kv.put(key, value),
  compareAndPut: (key, value) => kv.compareAndPut(key, value, value),
  delete: (key) => kv.delete(key),
  add: (key) => kv.add(key),
  multiGet: async (keys) => (await kv.multiGet(keys)).reduce((sum, row) => sum + (row?.value.length ?? 0), 0),
  multiPut: (rows) => kv.multiPut(rows),
  batch: (rows) =>
    kv.transact((tx) => {
      for (const row of rows) tx.put(...row);
    }),
  transaction: (rows) =>
    kv.transact(async (tx) => {
      await tx.multiGet(rows.map((row) => row[0]));
      for (const row of rows) tx.put(...row);
    }),
  async scan(bounds, reverse, keysOnly) {
    let read = 0;
    for await (const row of kv.scan(Range.between(bounds[0], bounds[bounds.length - 1]), { reverse, keysOnly })) {
      read += 1 + row.value.length;
    }
    return read;
  },
  count: (start, end) => kv.count(Range.between(start, end)),
  deleteRange: (start, end) => kv.deleteRange(Range.between(start, end)),
  lock: async (name) => (await kv.lock(name)).release(),
  watch: (key, onChange) =>
    new Promise<void>((established, fail) => {
      const follow = async (): Promise<void> => {
        for await (const batch of kv.watch(Range.between(key, `${key}\0`), { fromNow: true })) {
          batch.changes.forEach(onChange);
          if (batch.isCurrent) established();
        }
      };
      follow().catch(fail);
    }),
});
