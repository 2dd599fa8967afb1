import type { Index, NodeId } from '../../core/index.ts'
import type { ExtraSums } from '../digests/extra-sums.ts'
import type { ClientCall } from '../system/clients.ts'
import type { CommandKey } from '../system/keys.ts'
import type { TimedRow } from '../system/timed-table.ts'
import type { CommandRules } from './levels.ts'

/**
 * What members put into the log, however it is encoded. An entry is a list of operations from one member, its origin.
 *
 * A _rule_, such as `keptTimers`, is a behavior that a cluster level turns on. levels.ts lists them.
 *
 * Numbers of sessions, commands and effects begin at 1.
 */
export type Operation =
  /** Opens the next session. `opening` is how often the member was started before. */
  | { readonly type: 'open'; readonly member: NodeId; readonly opening: number }
  /** The source of `Date.now()`, `Math.random()` and their like in the entry's commands. It must be the first operation. */
  | InputsOperation
  | CommandOperation
  /**
   * Applies the earliest timer, if it is due at `time`. `isAmongDialects` says that the members' libraries were known to
   * behave differently when it was proposed.
   */
  | { readonly type: 'fire'; readonly time: number; readonly isAmongDialects: boolean }
  | TimerOperation
  | RunOperation
  /** Gives a call the outcome that it already has, or refuses it. It does nothing if the call's command would have to run. */
  | { readonly type: 'repeat'; readonly command: CommandOperation }
  /**
   * Records that an _executor_, a leader with `execution: 'leader'`, is about to run the commands of these timers. If one
   * of them crashes it, the next leader can tell.
   */
  | { readonly type: 'attemptTimers'; readonly executor: number; readonly names: readonly string[] }
  /** A batch of a client that trusts no single member, as the client has written it. `time` is the proposer's clock. */
  | { readonly type: 'signedCommands'; readonly text: string; readonly time: number }
  /** Such a client's queries. They change nothing, and members run them at this place in the log. */
  | { readonly type: 'orderedQueries'; readonly text: string }
  /** Sets the retention of all idempotency keys, in milliseconds. */
  | { readonly type: 'retainKeys'; readonly retention: number; readonly time: number }
  /** Removes the effect with this ID, which the leader has performed. */
  | { readonly type: 'performed'; readonly effect: number }
  | { readonly type: 'digest'; readonly digest: Digest }
  /** Switches to a version of the user's machine. */
  | { readonly type: 'upgrade'; readonly version: number; readonly time: number; readonly kind: string }
  /** Raises the cluster level. */
  | { readonly type: 'raise'; readonly level: number }
  /** Stands for bytes that every release skips. */
  | { readonly type: 'nothing' }
  | Note

export interface InputsOperation {
  readonly type: 'inputs'
  /** The origin's wall clock, for commands that carry no time. */
  readonly time: number
  readonly seed: string
  /** Names the cluster's history since its last restore or recovery, if the origin knows of one. */
  readonly lineage?: string | undefined
}

/** The operations of the rule `keptTimers`. Members may have different code, so the log says which commands are missing. */
export type TimerOperation =
  /** Like `fire`, but does nothing after a switch to another version, which may lack the timer's command. */
  | {
      readonly type: 'fireInVersion'
      readonly version: number
      readonly time: number
      readonly isAmongDialects: boolean
    }
  /** Lets a batch of the pending timers with this command wait. */
  | { readonly type: 'suspendTimers'; readonly command: string }
  /** Makes a batch of the waiting timers with this command pending again. */
  | { readonly type: 'resumeTimers'; readonly command: string }
  /** Makes failed timers due. Its result lists the names that it has found. */
  | { readonly type: 'retryTimers'; readonly names: readonly string[] }
  /** Deletes failed or waiting timers. Its result lists the names that it has found. */
  | { readonly type: 'dropTimers'; readonly names: readonly string[] }

/** What identifies a call, so that it takes effect once however often it is proposed. */
export interface CallIdentity {
  readonly session: number
  readonly sequence: number
  /** The proposer no longer waits for any command with a lower sequence number. */
  readonly lowest: number
  readonly key: CommandKey | undefined
  readonly client: ClientCall | undefined
}

export interface CommandOperation extends CallIdentity, CommandRules {
  readonly type: 'command'
  /** A result of `encodeValue`. */
  readonly text: string
  /** The proposer's clock, in milliseconds since 1970. Only once the machine has a version. */
  readonly time: number | undefined
}

/**
 * What a command did when the leader alone ran it. It changes nothing unless the state is the one on which the command
 * ran, and its _subject_, the call or the timer behind the command, has no outcome yet.
 */
export interface RunOperation {
  readonly type: 'run'
  /** The _stamp_, a unique number, of the state on which the command ran. `version` is the machine's version in it. */
  readonly basis: number
  readonly version: number
  /** The stamp of the state after it. */
  readonly stamp: number
  readonly subject: CallSubject | TimerSubject
  /** The `now` of its context. */
  readonly time: number
  /** Its whole result or its rejection. See `parseOutcome`. */
  readonly outcome: string
  /** In the format of the storage's `WriteRecorder`. A rejected command has no writes, effects or requests. */
  readonly writes: string
  /** Results of `encodeValue`. */
  readonly effects: readonly string[]
  readonly requested: Requested
}

/** The timers and events that one command has requested. They take effect only if it is applied. */
export interface Requested {
  /** A name alone cancels its timer. */
  readonly timers: readonly (TimedRow | string)[]
  /** Results of `encodeValue`. */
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

/** A checksum of one member's state after it applied the entry at `index`. */
export interface Digest {
  readonly member: NodeId
  readonly index: Index
  readonly sum: number
  /** The length of the serialized state. Large states are compared less often. */
  readonly length: number
  /** Present under the rule `comparisonOnRequest`. Before that, a `ContentNote` has the further checksums. */
  readonly details?: DigestDetails
}

export interface DigestDetails {
  /** A checksum that does not depend on the snapshot's format. It is null if the state has none. */
  readonly content: number | null
  readonly extra: ExtraSums
  /** Whether the state came from a peer's snapshot, and has not been confirmed since. */
  readonly isCopy: boolean
  /** Whether an earlier comparison has found different states, and no majority has decided between them. */
  readonly isDisputed: boolean
}

/** A message to the origin's peers. They read it as soon as its entry is decided, even if they have not applied it. */
export type Note = VotesNote | ContentNote | CompareNote | ClockNote

/** Asks the voters for their wall clocks or, with `time`, responds to the request with this `id`. */
export interface ClockNote {
  readonly type: 'clock'
  readonly id: number
  readonly time: number | undefined
}

/** Asks every member to report a digest of its state after this entry. */
export interface CompareNote {
  readonly type: 'compare'
  /** Whether the origin lacks the running checksum among its `ExtraSums`. Every member then resets its own. */
  readonly resetsSum: boolean
  /** Whether the origin serves no calls until the comparison is complete. */
  readonly isUrgent: boolean
}

/** The origin's outcomes of these commands. Commands are numbered from 1 in log order. */
export interface VotesNote {
  readonly type: 'votes'
  /** The number of voters that the origin knew. */
  readonly voters: number
  readonly rejected: readonly number[]
  readonly applied: readonly number[]
}

/** Accompanies the origin's digest with this `index` and `sum`, if that has no details. */
export interface ContentNote {
  readonly type: 'content'
  readonly index: Index
  readonly sum: number
  readonly content: number | null
  readonly extra?: ExtraSums | undefined
}

export function isNote(operation: Operation): operation is Note {
  const { type } = operation
  return type === 'votes' || type === 'content' || type === 'compare' || type === 'clock'
}
