// The report on the cluster that a member sends to its web console.

/** A member, as seen by the one that serves this page. */
export interface SeenMember {
  /** In hexadecimal, as the `member` commands take it. */
  readonly id: string
  readonly name: string
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
  /** Its Synod version, if it has published one. */
  readonly version?: string
  /** The latest measurement. Undefined for this member itself. */
  readonly roundTripMs?: number
  /** A code such as `healthy` or `disk-full`. */
  readonly condition: string
  /** How many committed entries it has not applied. This and the size are undefined without a recent report. */
  readonly entriesBehind?: number
  readonly sizeBytes?: number
}

/** An entry of the cluster's history: the state from `ago` milliseconds ago until the next entry begins. */
export interface Moment {
  readonly ago: number
  /** When it began, by the member's wall clock, which its log also uses. */
  readonly time: number
  /** Undefined while this member knows no leader. */
  readonly leader?: string
  /** The leader's term, or the engine's equivalent, such as a view. */
  readonly term: number
  readonly members: readonly string[]
  /** The members that this one cannot reach. */
  readonly silent: readonly string[]
  /** The other members that are not healthy. Each name maps to the rest of a sentence that begins with that name. */
  readonly unhealthy: Readonly<Record<string, string>>
  /** Whether this member sees a quorum that can store writes. */
  readonly hasQuorum: boolean
  readonly alarms: readonly string[]
}

export interface Alarm {
  readonly name: string
  readonly member: string
  /** False if the member raised it because the store is full. */
  readonly isManual: boolean
}

/** The cluster, as seen by the member that serves this page. */
export interface Cluster {
  /** The name of the member that serves this page. */
  readonly self: string
  /** Undefined if authentication is disabled. */
  readonly user?: string
  /** The consensus protocol, such as Raft. */
  readonly engine: string
  /** The cluster level that this member has applied. The level determines which features all members may use. */
  readonly level: number
  /** Whether the console may offer to change keys. */
  readonly mayWrite: boolean
  readonly revision: number
  /** Counts the changes to users and roles. */
  readonly authRevision: number
  readonly sizeBytes: number
  readonly quotaBytes: number
  /** How many more voters can fail before writes stop. If negative, this many are missing from a quorum. */
  readonly spare: number
  /** Whether this member cannot serve linearizable reads, so that the page reads its local, possibly stale copy. */
  readonly readsLocally: boolean
  /** Why this member cannot apply new entries. */
  readonly problem?: string
  readonly alarms: readonly Alarm[]
  readonly backups: 'off' | 'ok' | 'failing' | 'overdue'
  readonly members: readonly SeenMember[]
  /** Oldest first. The last one is the present. */
  readonly history: readonly Moment[]
  /** The rate and mean latency of this member's requests, as samples taken `ago` milliseconds ago. Oldest first. */
  readonly rates: readonly { readonly ago: number; readonly perSecond: number; readonly latencyMs?: number }[]
}

/**
 * The cluster's current state: the last moment of its history. The history is never empty, so the fallback is unused.
 */
export function presentOf({ history }: Pick<Cluster, 'history'>): Moment {
  return (
    history.at(-1) ?? { ago: 0, time: 0, term: 0, members: [], silent: [], unhealthy: {}, hasQuorum: false, alarms: [] }
  )
}

/** A token that changes whenever the keys on the page should be read again. */
export function storeVersion(cluster: Cluster): string {
  return `${cluster.revision} ${cluster.readsLocally} ${permissionsVersion(cluster)}`
}

/** A token that changes whenever the user's permissions may have changed. */
export function permissionsVersion({ authRevision, user = '' }: Cluster): string {
  return `${authRevision} ${user}`
}
