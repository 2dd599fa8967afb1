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
import { invalidAction, invalidTargetVersion, noDowngrade, noLeader, refuse, wrongVersionFormat } from '../failures.ts'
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

// The handlers of etcdserverpb.Maintenance: status, alarms and hashes. Snapshot, Load and MoveLeader are in other
// files.

/** The status of this member, leader or not. */
export function status(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('StatusRequest', message)
  afterMeasuring(etcd, () => sendStatus(etcd, call))
}

function sendStatus(etcd: Parts, call: Unary): void {
  const { status: engineStatus, slowSyncTime = 0 } = etcd.member.replica
  const { leader, term, decided, membership } = engineStatus
  // `phis` says how strongly this member suspects each peer that it hears from. A leader hears from all, and so does
  // every member in Byzantine mode.
  const leading = engineStatus.leading || etcd.member.faultModel.isByzantine
  const phis = etcd.peers?.phis({ leading, leader, membership }, etcd.member.identity.self) ?? []
  const { sizeBytes, sizeInUseBytes } = etcd.member.store
  const problems = problemsOf(etcd)
  const { members, tolerance } = etcd.member.replica.health.view()

  const response = etcd.responses.encode('StatusResponse', {
    version: etcdVersion,
    // JSON omits a zero. etcd's sizes are never zero, so scripts expect both fields and divide by them.
    dbSize: Math.max(1, sizeBytes),
    leader: leader === undefined ? 0n : BigInt(`0x${leader}`),
    raftIndex: decided,
    raftTerm: term,
    raftAppliedIndex: etcd.member.applied(),
    errors: problems,
    dbSizeInUse: Math.max(1, sizeInUseBytes),
    isLearner: etcd.member.isLearner,
    storageVersion: etcdClusterVersion,
    dbSizeQuota: etcd.config.quotaBytes,
    downgradeInfo: { enabled: false },
    phis: phis.map(({ id, phi }) => ({ id: BigInt(`0x${id}`), phi })),
    engine: etcd.config.engine,
    synodVersion: ownVersion,
    windowLow: engineStatus.window?.low ?? 0,
    windowHigh: engineStatus.window?.high ?? 0,
    conditions: members.map(({ id, condition }) => ({ id: BigInt(`0x${id}`), condition })),
    tolerance,
    backups: etcd.backupState?.() ?? '',
    slowSyncMs: Math.round(slowSyncTime),
    leaderPriority: etcd.config.leaderPriority,
    roundTrips: members.flatMap(({ id, condition }) => {
      const seconds = condition === 'unreachable' ? undefined : etcd.traffic?.get(id)?.shortestRoundTrip
      return seconds === undefined ? [] : { id: BigInt(`0x${id}`), microseconds: Math.ceil(seconds * 1e6) }
    }),
  })
  call.respond(response)
}

/** The `errors` of the status: everything that an operator should know is wrong with this member. */
function problemsOf({ member, leader, space }: Parts): string[] {
  const problems: string[] = []
  if (!leader.isPresent) problems.push(noLeader.message)
  if (leader.problem !== undefined) problems.push(leader.problem)
  for (const alarm of member.store.alarms.list) problems.push(alarmText(alarm))

  const shortage = space.memoryShortage()
  if (shortage !== undefined) problems.push(`memory: ${shortage}`)

  const { replica } = member
  if (replica.status.repairing) problems.push(repairingError)
  const { repairWaitsFor } = replica
  if (repairWaitsFor !== undefined) problems.push(repairWaitError + repairWaitsFor)
  return problems
}

/** Lists, raises or clears alarms. An `alarm` of 0 names no particular type. */
export function alarms(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { action, member, alarm } = decode('AlarmRequest', message)
  const on = action === ACTIVATE
  const isChange = on || action === DEACTIVATE
  const isValidType = alarm === 0 || isAlarmType(alarm)
  const isValidAction = isChange || action === GET
  if (!isValidType || !isValidAction) return refuse(call, errors.invalidAlarm)

  // A `quotaBytes` of 0 marks an alarm as raised by hand, so that no member clears it by itself.
  if (isChange && alarm !== 0) return propose(etcd, call, { type: 'alarm', on, alarm, member, quotaBytes: 0 })

  readLinearizable(etcd.member, call, () => {
    // As in etcd, raising or clearing no alarm is accepted and has no effect.
    const listed = isChange
      ? []
      : etcd.member.store.alarms.list.filter((active) => alarm === 0 || active.alarm === alarm)
    call.respond(etcd.responses.encode('AlarmResponse', { alarms: listed }))
  })
}

/** Members with the same data return the same hash for the same revision and compaction. */
export function hashKv(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision } = decode('HashKVRequest', message)
  beginHash(etcd, call, revision, 'HashKVResponse')
}

/** etcd hashes its database file, which differs between members. Synod returns the same hash as HashKV. */
export function hashAll(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('HashRequest', message)
  const newestRevision = 0
  beginHash(etcd, call, newestRevision, 'HashResponse')
}

function beginHash(etcd: Parts, call: Unary, revision: number, response: 'HashResponse' | 'HashKVResponse'): void {
  readLocal(etcd.member, call, () => {
    // A member that has just started may only now have learned that authentication is enabled.
    const hash = etcd.access.refusalOf(call, 'root') ?? etcd.member.store.hashKv(revision)
    // Only an error has a `type`.
    if ('type' in hash) return refuse(call, hash)

    stepHash(etcd, call, hash, response)
  })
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

/** Hashing a database takes seconds, so it runs in steps, and other calls are served in between. */
function stepHash(etcd: Parts, call: Unary, hash: StateHash, response: 'HashResponse' | 'HashKVResponse'): void {
  if (call.cancelled) return hash.close()

  // The sum is undefined until the last step.
  const sum = hash.step(hashStepBytes)
  if (sum === undefined) return void setImmediate(() => stepHash(etcd, call, hash, response))

  // Before the first compaction, etcd reports -1.
  const fields = { hash: sum, compactRevision: hash.compactRevision || -1, hashRevision: hash.revision }
  call.respond(etcd.responses.encode(response, fields))
}
