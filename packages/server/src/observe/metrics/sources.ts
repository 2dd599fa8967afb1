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
  readonly store: ApplyMeters
  readonly disk: DiskCounters
}

/** The sources of the metrics of one member. */
export interface Sources {
  readonly etcd: Needs<'config' | 'member' | 'leader' | 'watches' | 'peers' | 'corruption'>
  readonly meters: MemberMeters
  readonly traffic: OpenedMember['traffic']
  readonly records: Pick<RecordKeeping, 'backups' | 'audit'>
  readonly credentials: Pick<MemberCredentials, 'expiries'>
  readonly web: Pick<Web, 'health' | 'ports' | 'listenersCounters' | 'gateway'>
  /** The counters of each client listener. */
  readonly grpc: () => readonly ServerCounters[]
  /** The connection quota that all client listeners share. */
  readonly quota: ConnectionQuota
}

/** The traffic with the current members. A removed one keeps its link for a while, but must not raise alerts. */
export function peerTraffic({ etcd, traffic }: Sources): [NodeId, PeerTraffic][] {
  const members = membersOf(etcd.member.replica.status.membership)
  return [...traffic].filter(([id]) => members.includes(id))
}

/** Sums a counter over all listeners. */
export function sum(
  counted: readonly ServerCounters[],
  field: { [Name in keyof ServerCounters]: ServerCounters[Name] extends number ? Name : never }[keyof ServerCounters],
): number {
  return counted.reduce((total, counters) => total + counters[field], 0)
}
