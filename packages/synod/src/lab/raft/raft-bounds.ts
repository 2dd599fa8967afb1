import type { RaftInputs } from './raft-inputs.ts'
import type { EngineFeatures } from '../log-engine/model/engine-bounds.ts'

/**
 * The limits within which the model checker explores Raft. It inherits the numbers of requests, such as `proposals` and
 * `reads`, from `RaftInputs`, and options that all engines share, such as disk damage, from `EngineFeatures`.
 */
export interface RaftBounds extends RaftInputs, EngineFeatures {
  readonly servers: number
  /** The highest term. */
  readonly terms: number
  /**
   * How many rounds each leader may start. A round is a numbered set of requests to the followers, which the leader
   * sends as a heartbeat or to confirm a read. Sending its first entry counts as one round.
   */
  readonly rounds: number
  /** The total number of crashes. */
  readonly crashes: number
  /** The number of deliveries that may leave a duplicate in flight. */
  readonly duplicates: number
  /** The total number of election timeouts on all servers. */
  readonly elections: number
  /** If true, a candidate first asks whether it could win, before it starts a term. */
  readonly preVote: boolean
  /** If true, a leader steps down when it no longer hears from a quorum. */
  readonly checkQuorum: boolean
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
  /** Merges states that differ only in server names. */
  readonly symmetric: boolean
  /** The number of entries in a snapshot that all servers start with. */
  readonly behind: number
  /** Sends at most one entry per message. */
  readonly oneEntry: boolean
  /** Also delivers "dead" messages, which can no longer have an effect. Otherwise the search drops them. */
  readonly dead: boolean
  /**
   * The search can start after a scripted run, instead of in the initial state. This selects one of the runs in
   * raft-beginnings.ts, counting from 1, or 0 for none.
   */
  readonly begin: number
}

/** The defaults of most searches. */
export const plainRaft: Omit<RaftBounds, 'servers' | 'terms' | 'rounds' | 'elections' | 'proposals'> = {
  crashes: 0,
  duplicates: 0,
  // No reads, no membership change and no snapshots.
  reads: 0,
  change: 0,
  snapshots: 0,
  preVote: false,
  checkQuorum: false,
  lateDisk: false,
  symmetric: false,
  behind: 0,
  oneEntry: false,
  dead: false,
  begin: 0,
}
