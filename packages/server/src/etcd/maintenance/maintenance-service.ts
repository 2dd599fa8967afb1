import type { Unary } from 'synod/internal/grpc'
import { errors, isAlarmType } from 'synod/internal/store'
import { decode } from '../../proto/codec.ts'
import { enums } from '../../proto/schema.ts'
import { noBytes } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { invalidAction, invalidTargetVersion, noDowngrade, wrongVersionFormat } from '../statuses.ts'
import { readLinearizable } from '../reads.ts'
import { propose } from '../writes.ts'

// The handlers of Alarm, Defragment and Downgrade. The other methods of etcdserverpb.Maintenance have their own files.

type Parts = Needs<'member' | 'responses' | 'access'>

const { VALIDATE, ENABLE, CANCEL } = enums['DowngradeRequest.DowngradeAction']
const { GET, ACTIVATE, DEACTIVATE } = enums['AlarmRequest.AlarmAction']

/** Matches `3.5`, `3.5.0`, and a full version with a suffix, such as `3.5.0-alpha`. */
const versionFormat = /^\d+\.\d+(\.\d+([-+].*)?)?$/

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

/** Does nothing, because compacted memory is reclaimed automatically. As in etcd, the response has no header. */
export function defragment(_: unknown, call: Unary, message: Uint8Array): void {
  // The request has no fields. Decoding it only rejects a malformed message.
  decode('DefragmentRequest', message)
  call.respond(noBytes)
}

/** The Downgrade API is not supported: every target version is refused. */
export function downgrade(_: unknown, call: Unary, message: Uint8Array): void {
  const { action, version } = decode('DowngradeRequest', message)
  if (action === CANCEL) return refuse(call, noDowngrade)
  if (action !== VALIDATE && action !== ENABLE) return refuse(call, invalidAction)

  const error = versionFormat.test(version) ? invalidTargetVersion : wrongVersionFormat
  refuse(call, error, 'Synod does not support the Downgrade API: see docs/operate/upgrades.md')
}
