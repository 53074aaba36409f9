/// <reference lib="esnext.disposable" preserve="true" />
export { Client, type Expected, type GetOptions } from "./client.js";
export type { Credentials, Tls } from "./credentials.js";
export { type ErrorKind, KvError } from "./errors.js";
export type { Handler, Job } from "./job.js";
export type { Lock, LockOptions } from "./lock.js";
export type { EnqueueOptions } from "./queue.js";
export type { Page, ScanOptions } from "./scan.js";
export type { CallOptions, ClientOptions } from "./session.js";
export type { Transaction } from "./transaction.js";
export * as tuples from "./tuples.js";
export { type Data, Entry, type Keys, type PutOptions, Range } from "./values.js";
export type { View } from "./view.js";
export type { Batch, Change, WatchOptions } from "./watch.js";
export type { WorkerOptions } from "./worker.js";
