import type { Unary } from 'synod/internal/grpc'
import { errors, isAlarmType } from 'synod/internal/store'
import type { StateHash } from 'synod/internal/store'
import { etcdClusterVersion, etcdVersion, synodVersion } from '../../base/version.ts'
import { alarmText } from '../../proto/alarm-text.ts'
import { repairingError, repairWaitError } from '../../proto/status-errors.ts'
import { decode } from '../../proto/codec.ts'
import { enums } from '../../proto/schema.ts'
import { noBytes } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { invalidAction, invalidTargetVersion, noDowngrade, noLeader, wrongVersionFormat } from '../statuses.ts'
import { readLinearizable, readLocal } from '../reads.ts'
import { propose } from '../writes.ts'
import { afterMeasuring } from './size-in-use.ts'

type Parts = Needs<
  'config' | 'member' | 'responses' | 'access' | 'space' | 'leader' | 'peers' | 'traffic' | 'backupState'
>

const { VALIDATE, ENABLE, CANCEL } = enums['DowngradeRequest.DowngradeAction']
const { GET, ACTIVATE, DEACTIVATE } = enums['AlarmRequest.AlarmAction']
const hashStepBytes = 1024 * 1024
const ownVersion = synodVersion()

// The handlers of etcdserverpb.Maintenance, except for Snapshot, Load and MoveLeader, which have their own files. A
// handler decodes even a request without fields, in order to reject a malformed message.

/** The status of this member, leader or not. */
export function status(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('StatusRequest', message)
  // The status includes the size of the data in use, which may first have to be measured after a compaction.
  afterMeasuring(etcd, () => sendStatus(etcd, call))
}

function sendStatus(etcd: Parts, call: Unary): void {
  const { status: engineStatus, slowSyncTime = 0 } = etcd.member.replica
  const { leader, term, decided, membership } = engineStatus

  // The failure detector has a level of suspicion, phi, for each peer that this member hears from regularly. `phis`
  // assumes that only a leader hears from all peers. In Byzantine mode every member does, so each passes as `leading`.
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
    roundTrips: members.flatMap(({ id, condition }) => {
      const seconds = condition === 'unreachable' ? undefined : etcd.traffic?.get(id)?.shortestRoundTrip
      return seconds === undefined ? [] : { id: numericId(id), microseconds: Math.ceil(seconds * 1e6) }
    }),
  })
  call.respond(response)
}

/** A member's ID is a hexadecimal string inside Synod, and a number in etcd's API. */
function numericId(id: string): bigint {
  return BigInt(`0x${id}`)
}

/** The `errors` of the status: everything that an operator should know is wrong with this member. */
function problemsOf({ member, leader, space }: Parts): string[] {
  const problems: string[] = []
  if (!leader.isPresent) problems.push(noLeader.message)
  if (leader.problem !== undefined) problems.push(leader.problem)
  for (const alarm of member.store.alarms.list) problems.push(alarmText(alarm))

  const shortage = space.memoryShortage()
  if (shortage !== undefined) problems.push(`memory: ${shortage}`)

  // A repair restores a member's damaged log from its peers.
  const { replica } = member
  if (replica.status.repairing) problems.push(repairingError)
  const { repairWaitsFor } = replica
  if (repairWaitsFor !== undefined) problems.push(repairWaitError + repairWaitsFor)
  return problems
}

/**
 * Lists, raises or clears alarms. A request need not name a type of alarm. A GET then lists all types, and a change
 * succeeds without effect, as in etcd.
 */
export function alarms(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { action, member, alarm } = decode('AlarmRequest', message)
  const isChange = action === ACTIVATE || action === DEACTIVATE
  const namesType = alarm !== enums.AlarmType.NONE

  const isValidType = !namesType || isAlarmType(alarm)
  const isValidAction = isChange || action === GET
  if (!isValidType || !isValidAction) return refuse(call, errors.invalidAlarm)

  if (isChange && namesType) {
    // A `quotaBytes` of 0 marks the alarm as raised by hand, so that no member clears it automatically.
    return propose(etcd, call, { type: 'alarm', on: action === ACTIVATE, alarm, member, quotaBytes: 0 })
  }

  readLinearizable(etcd.member, call, () => {
    const matching = etcd.member.store.alarms.list.filter((active) => !namesType || active.alarm === alarm)
    const listed = action === GET ? matching : []
    call.respond(etcd.responses.encode('AlarmResponse', { alarms: listed }))
  })
}

/** Members with the same data return the same hash for the same revision and compaction. */
export function hashKv(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision } = decode('HashKVRequest', message)
  beginHash(etcd, call, revision, 'HashKVResponse')
}

/**
 * etcd hashes its database file, which differs between members. Synod returns what HashKV does for the newest revision.
 */
export function hashAll(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('HashRequest', message)
  const newestRevision = 0
  beginHash(etcd, call, newestRevision, 'HashResponse')
}

type HashResponseName = 'HashResponse' | 'HashKVResponse'

function beginHash(etcd: Parts, call: Unary, revision: number, responseName: HashResponseName): void {
  readLocal(etcd.member, call, () => {
    // Only root may ask. That is checked again here, because a member that has just started may have learned only while
    // `readLocal` waited that authentication is enabled.
    const hasherOrError = etcd.access.checkRight(call, 'root') ?? etcd.member.store.hashKv(revision)
    const isError = 'type' in hasherOrError
    if (isError) return refuse(call, hasherOrError)

    stepHash(etcd, call, hasherOrError, responseName)
  })
}

/** Hashing a database takes seconds, so it runs in steps, and other calls are served in between. */
function stepHash(etcd: Parts, call: Unary, hasher: StateHash, responseName: HashResponseName): void {
  if (call.cancelled) return hasher.close()

  // Only the last step returns the hash.
  const hash = hasher.step(hashStepBytes)
  if (hash === undefined) return void setImmediate(() => stepHash(etcd, call, hasher, responseName))

  // Before the first compaction, the store has a `compactRevision` of 0, but etcd reports -1.
  const fields = { hash, compactRevision: hasher.compactRevision || -1, hashRevision: hasher.revision }
  call.respond(etcd.responses.encode(responseName, fields))
}

/** Does nothing, because compacted memory is reclaimed automatically. As in etcd, the response has no header. */
export function defragment(_: unknown, call: Unary, message: Uint8Array): void {
  decode('DefragmentRequest', message)
  call.respond(noBytes)
}

/** The Downgrade API is not supported: every target version is refused. */
export function downgrade(_: unknown, call: Unary, message: Uint8Array): void {
  const { action, version } = decode('DowngradeRequest', message)
  if (action === CANCEL) return refuse(call, noDowngrade)
  if (action !== VALIDATE && action !== ENABLE) return refuse(call, invalidAction)

  const wellFormed = /^\d+\.\d+(\.\d+([-+].*)?)?$/.test(version)
  refuse(
    call,
    wellFormed ? invalidTargetVersion : wrongVersionFormat,
    'Synod does not support the Downgrade API: see docs/operate/upgrades.md',
  )
}
