/**
 * A storage with its own files, such as SQLite, keeps the head as text records by key, so that a save writes only what
 * has changed. The record of an effect or of some outcomes is written once, and deleted once.
 *
 * | key | value |
 * |---|---|
 * | `head` | the head, without outcomes and effects |
 * | `results:SESSION:SEQUENCE` | the outcomes that one save has added to a session, from that sequence number on |
 * | `effect:ID` | a pending effect |
 * | any other `KIND:NUMBER` | a "page" of timers, idempotency keys, events or clients, which `SystemState` manages |
 *
 * For example, a save after commands 4 to 6 of session 1 writes their three outcomes as `results:1:4`. That record
 * stays as it is while the session's `lowest` is 5 or 6. The first save after `lowest` has reached 7 deletes it.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import { checkedHead, headText, parseHead, type Head } from '../log/head.ts'
import type { MachineState } from '../apply/machine-state.ts'
import type { Outcome } from '../values/outcome.ts'
import { isNumber } from '../values/stored-json.ts'
import { isPageName } from '../system/system-state.ts'
import { decodeValue, encodeValue } from '../values/values.ts'

type Records = ReadonlyMap<string, string>
/** The content of one `results` record: outcomes, each with the sequence number of its command. */
type Outcomes = readonly (readonly [sequence: number, outcome: Outcome])[]

/** Converts a head to records. The head may list all of its outcomes and effects, or only those that are new. */
export function recordsOf(head: Head): Map<string, string> {
  const sessions = head.sessions.map((session) => ({ ...session, outcomes: [] }))
  const records = new Map([['head', headText({ ...head, sessions, effects: [] })]])

  for (const { number, outcomes } of head.sessions)
    if (outcomes.length > 0) records.set(outcomesKey(number, outcomes), encodeValue(outcomes, 'results'))
  for (const [id, effect] of head.effects) records.set(effectKey(id), encodeValue(effect, 'effect'))
  return records
}

function outcomesKey(session: number, outcomes: Outcomes): string {
  const firstSequence = outcomes[0]?.[0]
  return `results:${session}:${firstSequence}`
}

function effectKey(id: number): string {
  return `effect:${id}`
}

/** Returns the number that follows the kind, such as 7 for `effect:7`. Returns NaN if the key has another kind. */
function numberInKey(key: string, kind: 'effect' | 'results'): number {
  const [kindOfKey, digits] = key.split(':')
  return kindOfKey === kind ? Number(digits) : Number.NaN
}

/** Tracks which records a storage has. `read` is called at startup, and `changes` for each save. */
export class HeadRecords {
  /** The ID of the newest effect at the time of the last save. IDs increase. */
  private lastSavedEffect = 0
  /** The IDs of saved effects that have been performed since then, so that their records must be deleted. */
  private performedEffects: number[] = []
  /** The saved records of outcomes by key, each with its session and the highest sequence number in it. */
  private readonly outcomeRecords = new Map<string, { readonly session: number; readonly highest: number }>()

  /** Returns the head that the storage's records contain, and tracks them from now on. Throws `Malformed`. */
  read(records: Records): Head {
    // A missing record is parsed as `null`, which is refused like any other invalid head.
    const head = parseHead(records.get('head') ?? 'null')
    const effects: (readonly [number, unknown])[] = []
    const outcomesBySession = new Map(head.sessions.map(({ number }) => [number, [] as Outcomes[]]))
    this.outcomeRecords.clear()

    for (const [key, text] of records) {
      if (key === 'head' || isPageName(key)) continue

      const effectId = numberInKey(key, 'effect')
      if (Number.isSafeInteger(effectId)) {
        effects.push([effectId, decodeValue(text)])
        continue
      }

      // Any other record must hold the outcomes of a session that the head lists.
      const session = numberInKey(key, 'results')
      const ofSession = outcomesBySession.get(session)
      if (ofSession === undefined) throw new Malformed(`the saved state has the unknown record ${key}`)
      ofSession.push(this.readOutcomes(session, text))
    }

    this.lastSavedEffect = head.lastEffect
    this.performedEffects = []

    // A record is deleted only as a whole, so it may still hold some outcomes below the session's `lowest`.
    const sessions = head.sessions.map((session) => {
      const saved = (outcomesBySession.get(session.number) ?? []).flat()
      const outcomes = saved.filter(([sequence]) => sequence >= session.lowest)
      return { ...session, outcomes: outcomes.toSorted(byFirstItem) }
    })
    return checkedHead({ ...head, sessions, effects: effects.toSorted(byFirstItem) })
  }

  private readOutcomes(session: number, text: string): Outcomes {
    const outcomes = decodeValue(text)
    if (!Array.isArray(outcomes) || !outcomes.every((pair) => Array.isArray(pair) && isNumber(pair[0])))
      throw new Malformed('the saved state has invalid results')

    this.trackOutcomes(session, outcomes as Outcomes)
    return outcomes as Outcomes
  }

  /** Notes that the storage has a record with these outcomes, so that `changes` can delete it later. */
  private trackOutcomes(session: number, outcomes: Outcomes): void {
    const highest = outcomes.reduce((most, [sequence]) => Math.max(most, sequence), 0)
    this.outcomeRecords.set(outcomesKey(session, outcomes), { session, highest })
  }

  /** Notes that the effect's record must be deleted. An effect that is newer than the last save has no record. */
  effectPerformed(id: number): void {
    if (id <= this.lastSavedEffect) this.performedEffects.push(id)
  }

  /** Returns the records that have changed since the last call. An undefined value means that the record is deleted. */
  changes(state: MachineState): Map<string, string | undefined> {
    // Write the head, with only the outcomes and effects that are new.
    const unsaved = state.headWith(state.sessions.takeUnsaved(), this.unsavedEffects(state))
    const changes: Map<string, string | undefined> = recordsOf(unsaved)

    // Delete the records of the effects that have been performed.
    for (const id of this.performedEffects.splice(0)) changes.set(effectKey(id), undefined)
    this.lastSavedEffect = unsaved.lastEffect

    // Delete the records of the outcomes that are no longer needed.
    for (const { number, outcomes } of unsaved.sessions) if (outcomes.length > 0) this.trackOutcomes(number, outcomes)
    this.deleteObsoleteOutcomes(unsaved.sessions, changes)

    // Add the pages that have changed.
    state.system.takeUnsaved(changes)
    return changes
  }

  /** Deletes each record of outcomes whose session has expired, or no longer waits for any outcome in it. */
  private deleteObsoleteOutcomes(sessions: Head['sessions'], changes: Map<string, string | undefined>): void {
    const lowestBySession = new Map(sessions.map((session) => [session.number, session.lowest]))

    for (const [key, { session, highest }] of this.outcomeRecords) {
      const lowest = lowestBySession.get(session)
      const isNeeded = lowest !== undefined && highest >= lowest
      if (isNeeded) continue

      this.outcomeRecords.delete(key)
      changes.set(key, undefined)
    }
  }

  /** The pending effects that are newer than the last save, with their IDs. */
  private unsavedEffects({ effects, lastEffect }: MachineState): [number, unknown][] {
    // Search whichever is smaller: the pending effects, or the range of new IDs. That range is usually short, but it is
    // huge after a restore from a backup, which makes the IDs jump.
    const newIds = lastEffect - this.lastSavedEffect
    if (newIds > effects.size) return [...effects].filter(([id]) => id > this.lastSavedEffect)

    const unsaved: [number, unknown][] = []
    for (let id = this.lastSavedEffect + 1; id <= lastEffect; id++)
      if (effects.has(id)) unsaved.push([id, effects.get(id)])
    return unsaved
  }
}

function byFirstItem([a]: readonly [number, unknown], [b]: readonly [number, unknown]): number {
  return a - b
}
