/**
 * The _head_ is the JSON at the start of a snapshot, with Synod's own counters, sessions and effects. This file writes
 * and validates it.
 *
 * Three numbers must be told apart:
 *
 * - The _cluster level_ says which of Synod's features are in force. It rises once all members run a newer release.
 * - The _version_ is that of the user's machine. It is 0 if the machine declares none.
 * - The _format_ of the head is stored in its field `v`. It follows from the other two, as this table shows. A member
 *   may have to write a snapshot while it replays an old log, so all formats are still written.
 *
 * | `v` | Cluster | Further fields |
 * |---|---|---|
 * | 1 | Level 0, without a version of the machine | |
 * | 2 | Level 0, with a version | `version`, `clock`, `kind` |
 * | 3 | Level 1 | `"finalized":true` |
 * | 4 | Level 2 and above | `level`, and possibly `founding`, `lineage`, `keyRetention`, `lastRun`, `onLeaderAfter`, `lockQueue`, `archiveLineage` and `agreedTime` |
 *
 * @module
 */
import { Malformed, type Index } from '../../core/index.ts'
import type { DigestSchedule } from '../digests/digest-schedule.ts'
import type { Founding } from '../apply/founding.ts'
import type { WrittenSessions } from '../apply/sessions.ts'
import { StorageFailure } from '../contract/storage.ts'
import type { LockTicket } from '../runs/write-lock.ts'
import { hasFields, isNumber } from '../values/stored-json.ts'
import type { KeyRetention } from '../system/keys.ts'
import { decodeValue, encodeValue, isEncodable } from '../values/values.ts'
import { firstPlainLevel } from './earlier-encoding.ts'
import { newestLevel, unknownLevelMessage } from './levels.ts'
import type { ArchiveLineage } from './operations.ts'

/** What a snapshot has beside the user's state. */
export interface Head {
  /** How many commands were applied or rejected. */
  readonly commands: number
  /** The number of the newest session. */
  readonly lastSession: number
  readonly sessions: WrittenSessions
  /** The ID of the newest effect. */
  readonly lastEffect: number
  /** The effects that are still to be performed, as pairs of an ID and an effect. */
  readonly effects: readonly (readonly [number, unknown])[]
  /** When members next compare checksums of their states, and what they have reported. */
  readonly digests: DigestSchedule
  /** The version of the user's machine. Absent at version 0. */
  readonly version?: number
  /** The time of the latest command. Absent at version 0. */
  readonly clock?: number
  /**
   * The kind of machine that wrote the state. Absent at version 0, and before the first command if there is no state.
   */
  readonly kind?: string | undefined
  readonly level: number
  /** Absent if the cluster began below level 3. */
  readonly founding?: Founding
  /** Names the cluster's history since it was last restored or recovered. Absent if that has never happened. */
  readonly lineage?: string
  /** How long idempotency keys are kept. Absent until the cluster has set it. */
  readonly keyRetention?: KeyRetention
  /** The stamp of the state after the last run. Absent if something else has changed the state since. */
  readonly lastRun?: number
  /** See `MachineState.onLeaderAfter`. Absent while commands run on every member. */
  readonly onLeaderAfter?: Index | undefined
  /** The queue for the write lock. Absent while it is empty. */
  readonly lockQueue?: readonly LockTicket[] | undefined
  /** Absent until the cluster has an archive. */
  readonly archiveLineage?: ArchiveLineage | undefined
  /** Present under PBFT from the rule `agreedTime` on, except in a backup. */
  readonly agreedTime?: WrittenAgreedTime | undefined
  /** Present if the head is followed by Synod's stored timers, idempotency keys, events or clients. */
  readonly hasPages?: true
}

const newestFormat = 4

/** Returns the field `v`, as in the table above. */
function formatOf({ version, level }: Head): number {
  if (level >= firstPlainLevel) return newestFormat
  if (level === 1) return 3
  return version === undefined ? 1 : 2
}

/** Under PBFT, members of two releases must write the same bytes, so the order of the fields matters. */
export function headText(head: Head): string {
  const { level, hasPages, ...fields } = head
  // Level 1 is written as `finalized`, and level 2 and above as `level`. A field that is undefined is omitted.
  const finalized = level === 1 ? true : undefined
  const levelField = level >= firstPlainLevel ? level : undefined

  return encodeValue(
    { v: formatOf(head), ...fields, finalized, level: levelField, hasPages },
    'the head of the snapshot',
  )
}

/** Throws `Malformed`, or a `StorageFailure` if the head is intact but belongs to a later release. */
export function parseHead(text: string): Head {
  const stored = decodeValue(text)
  if (!hasFields(stored, { v: 'number' })) throw new Malformed('the snapshot of the state machine has no version')

  const { v, finalized, level: levelField, ...fields } = stored
  const level = levelField ?? (finalized === true ? 1 : 0)

  // A member discards a malformed snapshot, so the intact snapshot of a later release must get a different error. Such
  // a release raises the level whenever it changes the format. An unknown level therefore means a later release, and an
  // unknown format at a known level means damage.
  if (isNumber(level) && level > newestLevel)
    throw new StorageFailure(unknownLevelMessage(level), { code: 'incompatible' })
  if (Number(v) > newestFormat)
    throw new Malformed(
      `the snapshot has format version ${String(v)}, but this release supports versions 1 to ${newestFormat}`,
    )

  const head = checkedHead({ ...fields, level })
  if (formatOf(head) !== v) throw invalidHead()
  return head
}

/** Throws `Malformed` unless the value is a head. */
export function checkedHead(head: unknown): Head {
  if (!isHead(head) || !isEncodable(head)) throw invalidHead()
  return head
}

function invalidHead(): Malformed {
  return new Malformed('the snapshot of the state machine has an invalid head')
}

function isHead(head: unknown): head is Head {
  if (!hasFields(head, { commands: 'number', lastSession: 'number', lastEffect: 'number' })) return false

  const { sessions, effects, digests, version, clock, kind, level } = head
  if (!Number.isSafeInteger(level) || Number(level) < 0) return false

  // `version` and `clock` are either both present or both absent, and `kind` requires them.
  const isVersioned = isNumber(version) && version > 0 && isNumber(clock)
  if (!isVersioned && (version !== undefined || clock !== undefined)) return false
  if (kind !== undefined && (!isVersioned || typeof kind !== 'string')) return false

  const { lineage, keyRetention, lastRun, onLeaderAfter } = head
  if (onLeaderAfter !== undefined && !Number.isSafeInteger(onLeaderAfter)) return false
  if (lastRun !== undefined && !Number.isSafeInteger(lastRun)) return false
  if (lineage !== undefined && typeof lineage !== 'string') return false
  if (keyRetention !== undefined && !hasFields(keyRetention, { duration: 'number', since: 'number' })) return false

  const { founding, lockQueue, archiveLineage, agreedTime } = head
  if (agreedTime !== undefined && !isAgreedTime(agreedTime)) return false
  if (archiveLineage !== undefined && !hasFields(archiveLineage, { name: 'string', origin: 'string' })) return false
  if (lockQueue !== undefined && !isList(lockQueue, isTicket)) return false
  if (founding !== undefined && !hasFields(founding, { lineage: 'string', time: 'number', level: 'number' }))
    return false

  const isSchedule = hasFields(digests, { next: 'number' }) && isList(digests['reports'], isReport)
  // An effect may be any value.
  return isSchedule && isList(sessions, isSession) && isNumbered(effects, () => true)
}

function isSession(session: unknown): boolean {
  return (
    hasFields(session, { number: 'number', member: 'string', opening: 'number', lowest: 'number' }) &&
    isNumbered(session['outcomes'], (outcome) => hasFields(outcome, { type: 'string' }))
  )
}

/** How a snapshot stores the cluster's time under PBFT, and the voters' reports. */
export interface WrittenAgreedTime {
  readonly time: number
  readonly reports: readonly { readonly voter: string; readonly time: number }[]
  readonly isInherited?: true
}

function isAgreedTime(value: unknown): boolean {
  const isTimeReport = (report: unknown): boolean => hasFields(report, { voter: 'string', time: 'number' })
  return hasFields(value, { time: 'number' }) && isList(value['reports'], isTimeReport)
}

function isTicket(ticket: unknown): boolean {
  return hasFields(ticket, { member: 'string', id: 'number', limit: 'number', silence: 'number' })
}

function isReport(report: unknown): boolean {
  return hasFields(report, { member: 'string', index: 'number', sum: 'number' })
}

function isList(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isItem)
}

/** Whether the value is a list of `[number, item]` pairs, in which `isItem` accepts each item. */
function isNumbered(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return isList(value, (entry) => Array.isArray(entry) && isNumber(entry[0]) && isItem(entry[1]))
}
