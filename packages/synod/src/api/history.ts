/**
 * Records histories of client operations and checks them for linearizability: whether a single copy of the data,
 * executing one operation at a time, could have given the same responses.
 *
 * ```ts
 * const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
 * recorder.invoke('a', 0, { type: 'write', value: 1 })
 * recorder.unknown('a', 5, 'timeout')
 * recorder.invoke('b', 6, { type: 'read' })
 * recorder.ok('b', 7, 1)
 * check(recorder.history(), register()).outcome // 'linearizable': the write may have happened
 * ```
 *
 * `check` checks a complete history, and `IncrementalChecker` checks one that is still being recorded. `explain` finds
 * the smallest part that is not linearizable. The module uses no clock, files or randomness of its own.
 *
 * @module
 */
export { check, type Verdict } from '../history/check.ts'
export { explain, type Explanation } from '../history/explain.ts'
export { writeHistory } from '../history/formats/json-lines.ts'
export { parseHistory } from '../history/formats/parse.ts'
export { MalformedHistory, type History } from '../history/history.ts'
export { IncrementalChecker } from '../history/incremental.ts'
export type { Limits } from '../history/limits.ts'
export { determinize, type Model, type NondeterministicModel, type Possible } from '../history/model.ts'
export {
  lock,
  queue,
  set,
  type LockOperation,
  type QueueOperation,
  type QueueResult,
  type SetOperation,
  type SetResult,
} from '../history/models/collections.ts'
export { keyValue, type KeyValueOperation, type KeyValueResult } from '../history/models/key-value.ts'
export { register, type RegisterOperation, type RegisterResult, type Value } from '../history/models/register.ts'
export type { StoreOperation, StoreResult } from '../history/models/store-operations.ts'
export type { StoreState } from '../history/models/store-run.ts'
export { store, type StoreInitial } from '../history/models/store.ts'
export { Recorder } from '../history/recorder.ts'
export { verdictText } from '../history/verdict-text.ts'
