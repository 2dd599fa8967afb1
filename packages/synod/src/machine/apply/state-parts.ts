/**
 * The inputs of `MachineState`, the replicated state: the parts that it is built from, and the log entry that comes
 * with each operation.
 *
 * @module
 */
import type { Index, NodeId } from '../../core/index.ts'
import type { Guard } from '../contract/guard.ts'
import type { InputsOperation } from '../log/operations.ts'
import type { MachineCode } from './machine-code.ts'
import type { MachineObserver } from '../contract/observer.ts'
import type { VerifyBatch } from '../signed/signed-batches.ts'
import type { StorageOptions } from '../contract/storage.ts'
import type { SystemLimits } from '../system/limits.ts'

/**
 * A command must behave the same on all members, so the platform's clock and random functions are replaced while it
 * runs. The replacements take their values from these inputs. The time and the seed are undefined if the log entry
 * comes from an early release, which did not record them.
 */
export interface CommandInputs {
  /** The command's number. Commands are counted in the order of the log. */
  readonly command: number
  readonly time: number | undefined
  readonly seed: string | undefined
}

/** What a `MachineState` is built from. */
export interface StateParts {
  /** The user's machine, in all the versions that this process has. */
  readonly code: MachineCode
  readonly options: StorageOptions
  /** Ensures that all members apply and reject the same commands. Without it, a command is rejected if it throws. */
  readonly guard?: Guard
  readonly observer?: MachineObserver
  /** Seeds the hash that indexes timers and idempotency keys in memory. It need not be the same on all members. */
  readonly indexSeed?: number
  /** Replaces the default limits on timers, idempotency keys, events and clients. */
  readonly limits?: SystemLimits | undefined
  /**
   * Checks the signature of a client's batch of commands. Needed with a Byzantine engine, if clients may sign their
   * commands.
   */
  readonly verifyBatch?: VerifyBatch | undefined
  /** Wraps each call of `apply` or a migration, so that the platform's clock and random functions return `inputs`. */
  readonly withInputs?: (inputs: CommandInputs, change: () => unknown) => unknown
}

/** What a Byzantine engine has established about a log entry. */
export interface EntryOrigin {
  readonly proposer: NodeId
  /** The voters at the entry's index. */
  readonly voters: readonly NodeId[]
}

/** The log entry to which an operation belongs. */
export interface Entry {
  readonly index: Index
  /** Absent unless the engine is Byzantine. */
  readonly origin?: EntryOrigin | undefined
  /** How many of its operations have been performed. */
  done: number
  /** The time and the random seed that the entry's first operation has given for its commands, if any. */
  inputs: InputsOperation | undefined
}
