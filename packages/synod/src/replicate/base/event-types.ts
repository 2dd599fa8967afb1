import type { Rejected } from '../../core/index.ts'

/** A change in what one member knows about its cluster. See `Replicated.events`. */
export type ReplicatedEvent =
  /** The leader has changed. `leader` is the new leader's name, or undefined while this member knows of none. */
  | { readonly type: 'leader'; readonly leader: string | undefined }
  /** This member has caught up with the log and reaches a quorum, so its calls can complete. */
  | { readonly type: 'ready' }
  /** No quorum has responded for three election timeouts. Only local reads complete until the next `ready`. */
  | { readonly type: 'quorum-lost' }
  /** This member cannot serve calls, for example because its disk is full. That lasts until the next `ready` event. */
  | { readonly type: 'unhealthy'; readonly reason: string }

/** What `Replicated.events` yields with the option `all`. Later releases may add types. */
export type ClusterEvent =
  | ReplicatedEvent
  /** The health of the whole cluster, as this member sees it. */
  | {
      readonly type: 'tolerance'
      /** How many more voters can fail before commands stop. If negative, this many are missing from a quorum. */
      readonly failures: number
      /** The condition of each member that is not healthy, such as `unreachable` or `disk-full`, by its name. */
      readonly unhealthy: Readonly<Record<string, string>>
    }
  /**
   * The command of the timer `name` was rejected. From now on, `failedTimers` lists the timer. Every member reports
   * this event when it applies the timer's command.
   */
  | { readonly type: 'timer-rejected'; readonly name: string; readonly command: unknown; readonly error: Rejected }
  /**
   * An effect (work that a command has requested, such as sending an email) has failed or timed out at least three
   * times on this leader. It will be retried.
   */
  | {
      readonly type: 'effect-failing'
      readonly id: number
      readonly effect: unknown
      readonly attempts: number
      readonly error: unknown
    }
  /**
   * For ten seconds, the effects in `ids` have occupied all the places that the option `concurrentEffects` allows.
   * `waiting` is the number of other effects that cannot start.
   */
  | { readonly type: 'effects-blocked'; readonly ids: readonly number[]; readonly waiting: number }
  /** The cluster runs this version of the application's state machine. */
  | { readonly type: 'version'; readonly version: number }
  /** This member's code has a newer version of the machine, but the cluster cannot switch to that version yet. */
  | {
      readonly type: 'switch-blocked'
      readonly version: number
      /** The names of the members that lack the version. */
      readonly members: readonly string[]
      readonly reason: string
    }
  /** The migration to this version has thrown an error, and has changed nothing. */
  | { readonly type: 'migration-failed'; readonly version: number; readonly reason: string }
