// The few counters and gauges that a member offers as plain numbers. metrics.ts has the full set, for Prometheus.

/** The result of `Replicated.metrics`. All counters except `commands` restart at zero when this member starts. */
export interface ReplicatedMetrics {
  /** The current term. */
  readonly term: number
  /** 1 if this member is the leader, otherwise 0. */
  readonly leads: number
  /** The last log index that is known to be committed. */
  readonly decidedIndex: number
  /** Number of commands applied since the cluster was created. */
  readonly commands: number
  /** Number of open sessions. Each member opens one to deduplicate its commands. */
  readonly sessions: number
  /** Number of effects that are not yet recorded as performed. */
  readonly waitingEffects: number
  /** Number of requests in flight on this member. */
  readonly waitingCalls: number
  /** How often this member learned of a new leader. */
  readonly leaderChanges: number
  /** Number of bytes written to the journal. */
  readonly journalBytes: number
  /** Number of journal syncs. */
  readonly journalSyncs: number
  /** Total time spent in journal syncs, in seconds. */
  readonly journalSyncSeconds: number
}

/** The metrics that the process or the simulation counts, rather than the replica. */
export type HostCounters = Pick<ReplicatedMetrics, 'leaderChanges' | `journal${'Bytes' | 'Syncs' | 'SyncSeconds'}`>
