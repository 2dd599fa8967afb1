import { connect } from '@synod/client'

/** The delays and settings of one cluster. Times are in milliseconds. */
export interface Conditions {
  readonly roundTrip: number
  readonly megabits: number
  readonly syncTime: number
  /** Overrides the number of log entries between snapshots. */
  readonly snapshotEntries?: number
}

/** A member, as a client next to it sees it. */
export interface Member {
  put(key: string, value: string): Promise<unknown>
  /** A linearizable read. */
  get(): Promise<unknown>
  hasReceivedSnapshot(): boolean
  /** Sends SIGKILL, and resolves with the function that restarts the member. */
  kill(): Promise<() => void>
}

/** A running cluster, real or simulated. */
export interface Cluster {
  readonly leader: Member
  readonly followers: readonly Member[]
  /** The number of bytes that all links have carried. */
  carried(): number
}

/** Starts a cluster, passes it to `use`, and stops it. Rounds are numbered from 1. */
export type Contender = (
  conditions: Conditions,
  round: number,
  use: (cluster: Cluster) => Promise<void>,
) => Promise<void>

/** A member of etcd or of Synod's server. */
export function serverMember(
  url: string,
  process: Pick<Member, 'kill' | 'hasReceivedSnapshot'>,
): Member & AsyncDisposable {
  const client = connect(url)
  return {
    ...process,
    put: async (key, value) => client.put(key, value),
    get: async () => client.get('small'),
    [Symbol.asyncDispose]: async () => client.close(),
  }
}

export function clusterOf(members: readonly Member[], leaderIndex: number, carried: Cluster['carried']): Cluster {
  const leader = members[leaderIndex]
  if (leader === undefined) throw new Error('the cluster has no leader')
  return { leader, followers: members.filter((member) => member !== leader), carried }
}
