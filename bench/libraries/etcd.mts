import assert from "node:assert/strict";
import { Etcd3, type IKeyValue, type ITxnRequest } from "etcd3";
import { addresses, drive, type Row } from "./driver.mjs";

const grpcOptions = { "grpc.max_receive_message_length": -1, "grpc.max_send_message_length": -1 };
const etcd = new Etcd3({ hosts: addresses.split(",").map((address) => `http://${address}`), grpcOptions });

const bytesOf = (rows: IKeyValue[]): number => rows.reduce((sum, row) => sum + row.value.length, 0);

async function read(keys: Buffer[]): Promise<IKeyValue[]> {
  const { responses } = await etcd.kv.txn({ success: keys.map((key) => ({ request_range: { key } })) });
  return responses.map((one) => one.response_range.kvs[0]);
}

async function commit(rows: Row[], compare: ITxnRequest["compare"] = []): Promise<boolean> {
  const success = rows.map(([key, value]) => ({ request_put: { key, value } }));
  return (await etcd.kv.txn({ compare, success })).succeeded;
}

await drive({
  get: async (key) => (await etcd.get(key).buffer())?.length,
  put: (key, value) => etcd.kv.put({ key, value }),
  compareAndPut: (key, value) => commit([[key, value]], [{ target: "Value", result: "Equal", key, value }]),
  delete: (key) => etcd.kv.deleteRange({ key }),
  add: (key) => etcd.kv.put({ key, value: Buffer.from("1") }),
  multiGet: async (keys) => bytesOf(await read(keys)),
  multiPut: commit,
  batch: commit,
  async transaction(rows) {
    const found = await read(rows.map((row) => row[0]));
    const unchanged = found.map(({ key, mod_revision }) => ({ target: "Mod" as const, key, mod_revision }));
    assert(await commit(rows, unchanged));
  },
  async scan(bounds, reverse, keys_only) {
    const pages = bounds.slice(1).map((range_end, page) => ({ key: bounds[page], range_end, keys_only }));
    let bytes = 0;
    for (const page of reverse ? pages.reverse() : pages) {
      const { kvs } = await etcd.kv.range({ ...page, sort_order: reverse ? "Descend" : "None" });
      bytes += kvs.length + bytesOf(kvs);
    }
    return bytes;
  },
  count: async (key, range_end) => Number((await etcd.kv.range({ key, range_end, count_only: true })).count),
  deleteRange: (key, range_end) => etcd.kv.deleteRange({ key, range_end }),
  lock: (name) => etcd.lock(name).do(() => {}),
  watch: async (key, onChange) => (await etcd.watch().key(key).create()).on("put", onChange),
});
