import { membersOf, type NodeId } from 'synod/internal/core'
import type { ConnectionQuota, ServerCounters } from 'synod/internal/grpc'
import type { MemberCounters } from 'synod/internal/member'
import type { DiskCounters, PeerTraffic } from 'synod/internal/runtime'
import type { OpenedMember } from '../../etcd/opened-member.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { Web } from '../../http/web.ts'
import type { RecordKeeping } from '../record-keeping.ts'
import type { MemberCredentials } from '../../tls/open.ts'
import type { ApplyMeters } from './applying.ts'

/** A member's raw counters, from which the metrics are computed. */
export interface MemberMeters {
  readonly counters: MemberCounters
  /** The number of operations in flight. */
  readonly pending: () => number
  /** How long the store takes to apply log entries, and how large they are. */
  readonly store: ApplyMeters
  readonly disk: DiskCounters
}

/** The sources of the metrics of one member. */
export interface Sources {
  /** The parts of the etcd server that the metrics read. */
  readonly etcd: Needs<'config' | 'member' | 'leader' | 'watches' | 'peers' | 'corruption'>
  readonly meters: MemberMeters
  /** The counters of the connection to each peer, by its ID. */
  readonly traffic: OpenedMember['traffic']
  readonly records: Pick<RecordKeeping, 'backups' | 'audit'>
  readonly credentials: Pick<MemberCredentials, 'expiries'>
  readonly web: Pick<Web, 'health' | 'ports' | 'listenersCounters' | 'gateway'>
  /** The counters of each client listener. */
  readonly grpc: () => readonly ServerCounters[]
  /** The connection quota that all client listeners share. */
  readonly quota: ConnectionQuota
}

/**
 * The traffic with each current member. The connection to a removed member stays for a while, but is left out, so that
 * its failure raises no alert.
 */
export function peerTraffic({ etcd, traffic }: Sources): [NodeId, PeerTraffic][] {
  const members = membersOf(etcd.member.replica.status.membership)
  return [...traffic].filter(([id]) => members.includes(id))
}

/** The names of the numeric fields of `ServerCounters`. */
type CounterName = {
  [Name in keyof ServerCounters]: ServerCounters[Name] extends number ? Name : never
}[keyof ServerCounters]

/** Sums a counter over all listeners. */
export function sum(listeners: readonly ServerCounters[], field: CounterName): number {
  return listeners.reduce((total, counters) => total + counters[field], 0)
}
