/**
 * The server's key-value store, as a ready state machine for experiments with a `Member`.
 *
 * @module
 */
import type { StateMachine } from '../core/index.ts'
import { ReplicatedStore as Store } from '../store/index.ts'

/** Pass a new one to each `Member` as its `machine`. The store's operations are not API. */
export const ReplicatedStore: new () => StateMachine<unknown> = Store
