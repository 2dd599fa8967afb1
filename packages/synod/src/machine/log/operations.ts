import type { Index, NodeId } from '../../core/index.ts'
import type { ExtraSums } from '../digests/extra-sums.ts'
import type { ClientCall } from '../system/clients.ts'
import type { CommandKey } from '../system/keys.ts'
import type { TimedRow } from '../system/row-text.ts'
import type { CommandRules } from './levels.ts'
import type { Note } from './notes.ts'
import type { LockOperation } from '../runs/write-lock.ts'

/**
 * What members put into the log, however it is encoded. A log entry is a list of operations from one member, which is
 * the entry's _origin_. The module's README explains the terms.
 *
 * Numbers of sessions, commands and effects begin at 1.
 */
export type Operation =
  /** Opens a session, and closes those of the member's earlier starts. `opening` is the number of the current start. */
  | { readonly type: 'open'; readonly member: NodeId; readonly opening: number }
  | InputsOperation
  | CommandOperation
  /**
   * Applies the earliest timer, if it is due at `time`.
   *
   * Members have different _dialects_ if their libraries, such as SQLite, behave differently. `isAmongDialects` is true
   * if the proposer knew of such a difference. The timer's command is then rejected if its result depends on it.
   */
  | { readonly type: 'fire'; readonly time: number; readonly isAmongDialects: boolean }
  | TimerOperation
  | RunOperation
  | PartOperation
  /**
   * The leader proposes this instead of a run for a call that has run before, such as a retry. It reports the call's
   * stored outcome, or its refusal. If the call is new after all, it does nothing.
   */
  | { readonly type: 'repeat'; readonly command: CommandOperation }
  /**
   * Records that a leader is about to run the commands of these timers. `executor` identifies that leader. If one of
   * the commands crashes it, the next leader can tell from this record.
   */
  | { readonly type: 'attemptTimers'; readonly executor: number; readonly names: readonly string[] }
  | LockOperation
  /** Commands that a PBFT client has signed. `text` is the batch as it was signed, and `time` the proposer's clock. */
  | { readonly type: 'signedCommands'; readonly text: string; readonly time: number }
  /** Queries of a PBFT client. They change nothing, but all members run them at this place in the log. */
  | { readonly type: 'orderedQueries'; readonly text: string }
  /** Sets the retention of all idempotency keys, in milliseconds. */
  | { readonly type: 'retainKeys'; readonly retention: number; readonly time: number }
  /** Removes an _effect_, which is a command's request for an action outside the cluster, once it is performed. */
  | { readonly type: 'performed'; readonly effect: number }
  | { readonly type: 'digest'; readonly digest: Digest }
  | UpgradeOperation
  /** Sets where commands run from now on. It does nothing unless the user's machine still has this version. */
  | { readonly type: 'setExecution'; readonly execution: WayOfExecution; readonly version: number }
  /** Sets the archive's lineage, provided that the current one is still `replaces`. */
  | { readonly type: 'beginLineage'; readonly lineage: ArchiveLineage; readonly replaces: string | undefined }
  /** Raises the cluster level. */
  | { readonly type: 'raise'; readonly level: number }
  /** What a malformed or unknown note is decoded as. Every release skips it. */
  | { readonly type: 'nothing' }
  | Note

/** The folder in which a cluster's history is archived. */
export interface ArchiveLineage {
  readonly name: string
  /** The cluster's ID and generation when the name was chosen. The name is void once either has changed. */
  readonly origin: string
}

/** Where commands run: on the leader alone, or on all members. These are the values of the option `execution`. */
export type WayOfExecution = 'leader' | 'all'

/** Switches to a version of the user's machine. */
export interface UpgradeOperation {
  readonly type: 'upgrade'
  readonly version: number
  readonly time: number
  /** How that version stores its state, such as `sqlite`. */
  readonly kind: string
  /** Where that version's commands run. If it is absent, that stays as it is. It needs the rule `loggedExecution`. */
  readonly execution?: WayOfExecution | undefined
}

/** The source of `Date.now()`, `Math.random()` and their like in an entry's commands. It must come first. */
export interface InputsOperation {
  readonly type: 'inputs'
  /** The origin's wall clock, for commands that carry no time. Under PBFT, it is also a report for `AgreedTime`. */
  readonly time: number
  readonly seed: string
  /**
   * Names the cluster's history since its last restore or recovery, if the origin knows of one. When the name changes,
   * the IDs of effects jump ahead, so that those of the lost history are not used again.
   */
  readonly lineage?: string | undefined
}

/**
 * The operations of the rule `keptTimers`, which keeps the timers that cannot run. A timer is _failed_ if its command
 * has thrown, and _waiting_ while some member's code lacks its command.
 */
export type TimerOperation =
  /** Like `fire`, but does nothing after a switch to another version, which may lack the timer's command. */
  | {
      readonly type: 'fireInVersion'
      readonly version: number
      readonly time: number
      readonly isAmongDialects: boolean
    }
  /**
   * Makes the pending timers with this command wait, because some member's code lacks the command. This goes through
   * the log so that all members agree, whatever their own code has. One operation moves at most 1,000 timers.
   */
  | { readonly type: 'suspendTimers'; readonly command: string }
  /** Makes the waiting timers with this command pending again, also at most 1,000 at a time. */
  | { readonly type: 'resumeTimers'; readonly command: string }
  /** Makes failed timers due. Its result lists the names that it has found. */
  | { readonly type: 'retryTimers'; readonly names: readonly string[] }
  /** Deletes failed or waiting timers. Its result lists the names that it has found. */
  | { readonly type: 'dropTimers'; readonly names: readonly string[] }

/** What identifies a call, so that it takes effect once however often it is proposed. */
export interface CallIdentity {
  readonly session: number
  readonly sequence: number
  /** The lowest sequence number that the proposer still waits for. The session's earlier outcomes can be deleted. */
  readonly lowest: number
  /** The idempotency key that the caller has given. */
  readonly key: CommandKey | undefined
  /** Set if the call comes from a client of `connect()`. */
  readonly client: ClientCall | undefined
}

export interface CommandOperation extends CallIdentity, CommandRules {
  readonly type: 'command'
  /** The user's command, encoded by `encodeValue`. */
  readonly text: string
  /** The proposer's clock, in milliseconds since 1970. Undefined while the machine has no version. */
  readonly time: number | undefined
}

/**
 * Records what a command did when the leader alone ran it.
 *
 * Those changes are valid only for the state on which the command ran. So each state has a unique number, its _stamp_,
 * and a member applies a run only if its own state has the stamp `basis`. A member also skips a run whose call or timer
 * already has an outcome.
 */
export interface RunOperation {
  readonly type: 'run'
  /** The stamp of the state on which the command ran. */
  readonly basis: number
  /** The machine's version in that state. */
  readonly version: number
  /** The stamp of the state after the command. */
  readonly stamp: number
  /** The call or the timer that the command came from. */
  readonly subject: CallSubject | TimerSubject
  /** The time that the command saw as `context.now`. */
  readonly time: number
  /** The command's result or its rejection, as text. */
  readonly outcome: string
  /** What the command wrote, in the storage's own format. A rejected command has no writes, effects or requests. */
  readonly writes: string
  /** The effects that it requested, each encoded by `encodeValue`. */
  readonly effects: readonly string[]
  readonly requested: Requested
  /**
   * What the command has added to the storage's row checksum, as an unsigned 32-bit integer. A replay must add the same.
   * Runs from below cluster level 3 lack it.
   */
  readonly rowSumChange?: number | undefined
  /** The seed of the command's random numbers. Undefined if it drew none, or ran below the rule `secretRandom`. */
  readonly seed?: string | undefined
  /** Takes the place of `writes` in a storage that replicates pages. Undefined if no page has changed. */
  readonly pages?: PageWrites | undefined
  /** The member that has run a forwarded write. It is that member's write lock that counts, and not the caller's. */
  readonly maker?: NodeId | undefined
}

/** The pages that a run has changed, in the storage's own format. */
export interface PageWrites {
  /** How many `PartOperation`s have brought them. It is 0 if they are in `bytes`. */
  readonly parts: number
  readonly bytes: Uint8Array
}

/**
 * Brings some of the pages of a large run, which follows later. Members _stage_ them, without changing the user's data.
 * A part is skipped unless it is the next one, and its run could still be applied.
 */
export interface PartOperation extends Pick<RunOperation, 'basis' | 'stamp'> {
  readonly type: 'part'
  /** The session of the run's call. */
  readonly session: number
  /** Counts from 0. */
  readonly position: number
  readonly bytes: Uint8Array
}

/** The timers and events that one command has requested. They take effect only if it is applied. */
export interface Requested {
  /** Each item is a timer to set, or the name of a timer to cancel. */
  readonly timers: readonly (TimedRow | string)[]
  /** The events to emit, each encoded by `encodeValue`. */
  readonly events: readonly string[]
}

export interface CallSubject extends CallIdentity {
  readonly type: 'call'
}

/** A pending timer. `sum` is a hash of its command. */
export interface TimerSubject {
  readonly type: 'timer'
  readonly name: string
  readonly time: number
  readonly sum: number
}

/** A checksum of one member's state after it applied the entry at `index`. Members compare their digests. */
export interface Digest {
  readonly member: NodeId
  readonly index: Index
  readonly sum: number
  /** The length of the serialized state. Large states are compared less often. */
  readonly length: number
  /** Present once the rule `comparisonOnRequest` is on. A digest without it is not compared. */
  readonly details?: DigestDetails
}

export interface DigestDetails {
  /** A checksum that does not depend on the snapshot's format. It is null if the state has none. */
  readonly content: number | null
  /** Checksums of the parts of the state that `Digest.sum` omits. */
  readonly extra: ExtraSums
  /** Whether the state came from a peer's snapshot, and has not been confirmed since. */
  readonly isCopy: boolean
  /** Whether an earlier comparison has found different states, and no majority has decided between them. */
  readonly isDisputed: boolean
}

export function isNote(operation: Operation): operation is Note {
  const { type } = operation
  return type === 'votes' || type === 'content' || type === 'compare' || type === 'clock'
}
