import { membersOf } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import type { ClusterHealth } from 'synod/internal/member'
import { etcdClusterVersion, etcdVersion, synodVersion } from '../../base/version.ts'
import { alarmText } from '../../proto/alarm-text.ts'
import { recoveryError, refusedByPeerError, repairingError, repairWaitError } from '../../proto/status-errors.ts'
import { decode } from '../../proto/codec.ts'
import type { Needs } from '../parts.ts'
import { noLeader } from '../statuses.ts'
import { afterMeasuring } from './size-in-use.ts'

// The handler of Maintenance/Status.

type Parts = Needs<'config' | 'member' | 'responses' | 'space' | 'leader' | 'peers' | 'traffic' | 'backupState'>

const ownVersion = synodVersion()

/** The status of this member, leader or not. */
export function status(etcd: Parts, call: Unary, message: Uint8Array): void {
  // The request has no fields. Decoding it only rejects a malformed message.
  decode('StatusRequest', message)
  // The status includes the size of the data in use, which may first have to be measured after a compaction.
  afterMeasuring(etcd, () => sendStatus(etcd, call))
}

function sendStatus(etcd: Parts, call: Unary): void {
  const { status: engineStatus, slowSyncTime = 0 } = etcd.member.replica
  const { leader, term, decided, membership } = engineStatus

  // Phi says how strongly this member suspects that a peer has failed. With `leading`, `phis` returns it for all peers,
  // and otherwise only for the leader, because a follower hears from nobody else. In Byzantine mode, every member hears
  // from all peers, so `leading` is set on followers too.
  const hearsFromAll = engineStatus.leading || etcd.member.faultModel.isByzantine
  const phis = etcd.peers?.phis({ leading: hearsFromAll, leader, membership }, etcd.member.identity.self) ?? []

  const { sizeBytes, sizeInUseBytes } = etcd.member.store
  const problems = problemsOf(etcd)
  // `tolerance` is the number of further voters that can fail before writes stop.
  const { members, tolerance } = etcd.member.replica.health.view()

  const response = etcd.responses.encode('StatusResponse', {
    version: etcdVersion,
    // Both sizes are at least 1. JSON would omit a zero, and scripts written for etcd expect the fields and divide by
    // them.
    dbSize: Math.max(1, sizeBytes),
    leader: leader === undefined ? 0n : numericId(leader),
    raftIndex: decided,
    raftTerm: term,
    raftAppliedIndex: etcd.member.applied(),
    errors: problems,
    dbSizeInUse: Math.max(1, sizeInUseBytes),
    isLearner: etcd.member.isLearner,
    storageVersion: etcdClusterVersion,
    dbSizeQuota: etcd.config.quotaBytes,
    downgradeInfo: { enabled: false },

    // The remaining fields are Synod's own.
    phis: phis.map(({ id, phi }) => ({ id: numericId(id), phi })),
    engine: etcd.config.engine,
    synodVersion: ownVersion,
    // Only PBFT has a window: the range of sequence numbers that it is currently ordering.
    windowLow: engineStatus.window?.low ?? 0,
    windowHigh: engineStatus.window?.high ?? 0,
    conditions: members.map(({ id, condition }) => ({ id: numericId(id), condition })),
    tolerance,
    backups: etcd.backupState?.() ?? '',
    slowSyncMs: Math.round(slowSyncTime),
    leaderPriority: etcd.config.leaderPriority,
    roundTrips: roundTripsTo(etcd, members),
  })
  call.respond(response)
}

/** The shortest measured round trip to each member. Leaves out members that are unreachable or have no measurement. */
function roundTripsTo({ traffic }: Parts, members: ClusterHealth['members']): { id: bigint; microseconds: number }[] {
  return members.flatMap(({ id, condition }) => {
    const seconds = condition === 'unreachable' ? undefined : traffic?.get(id)?.shortestRoundTrip
    return seconds === undefined ? [] : { id: numericId(id), microseconds: Math.ceil(seconds * 1e6) }
  })
}

/** A member's ID is a hexadecimal string inside Synod, and a number in etcd's API. */
function numericId(id: string): bigint {
  return BigInt(`0x${id}`)
}

/** The `errors` of the status: everything that an operator should know is wrong with this member. */
function problemsOf({ member, leader, space, traffic }: Parts): string[] {
  const problems: string[] = []
  if (!leader.isPresent) problems.push(noLeader.message)
  if (leader.problem !== undefined) problems.push(leader.problem)
  for (const alarm of member.store.alarms.list) problems.push(alarmText(alarm))

  const shortage = space.memoryShortage()
  if (shortage !== undefined) problems.push(`memory: ${shortage}`)

  // A repair restores a member's damaged log from its peers.
  const { replica } = member
  if (replica.status.repairing) problems.push(repairingError)
  const { repairWaitsFor, recoveryObstacle } = replica
  if (repairWaitsFor !== undefined) problems.push(repairWaitError + repairWaitsFor)
  if (recoveryObstacle !== undefined) problems.push(recoveryError + recoveryObstacle)

  // The connection to a removed member stays for a while, so only the current members are looked up.
  for (const peer of membersOf(replica.status.membership)) {
    const refusal = traffic?.get(peer)?.failure?.refusal
    if (refusal !== undefined) problems.push(`${refusedByPeerError}${peer}: ${refusal.message}`)
  }
  return problems
}
