/**
 * Records histories of client operations, and checks them for linearizability.
 *
 * @module
 */
export { check } from './check.ts'
export type { Verdict } from './check.ts'
export type { Call } from './call.ts'
export { parseHistories, parseHistory } from './formats/parse.ts'
export { writeHistory } from './formats/json-lines.ts'
export { MalformedHistory } from './history.ts'
export type { Change, History, HistoryEvent } from './history.ts'
export type { Limits } from './limits.ts'
export { determinize } from './model.ts'
export type { Model } from './model.ts'
export { modelOf } from './models/catalogue.ts'
export { lock, queue, set } from './models/collections.ts'
export type { LockOperation, QueueOperation, SetOperation } from './models/collections.ts'
export { keyValue } from './models/key-value.ts'
export type { KeyValueOperation, KeyValueResult } from './models/key-value.ts'
export { nondeterministicRegister } from './models/nondeterministic-register.ts'
export { register } from './models/register.ts'
export type { SubsetOperation } from './models/nondeterministic-register.ts'
export type { RegisterOperation, RegisterResult } from './models/register.ts'
export { store } from './models/store.ts'
export type {
  StoreCompare,
  StoreKeyValue,
  StoreOperation,
  StoreRequest,
  StoreResponse,
  StoreResult,
} from './models/store-operations.ts'
export { Recorder } from './recorder.ts'
export { IncrementalChecker } from './incremental.ts'
export { draw } from './draw.ts'
export type { Drawing, DrawnCall, Partial } from './drawing.ts'
export { explain } from './explain.ts'
export type { Explanation } from './explain.ts'
export { verdictText } from './verdict-text.ts'
