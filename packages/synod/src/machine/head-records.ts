/**
 * The _head_ is Synod's own part of the replicated state, as opposed to the user's data. It has counters, the pending
 * effects (outside work that commands have requested), and each member's session. A session keeps the results of the
 * member's commands by sequence number, from `lowest` on, so that a retried command is not applied twice.
 *
 * A storage with its own files, such as SQLite, keeps the head as text records by key, so that a save writes only what
 * has changed. A result or an effect is written once, and deleted once.
 *
 * | key | value |
 * |---|---|
 * | `head` | the head, without results and effects |
 * | `results:SESSION:SEQUENCE` | the session's results that one save has added, beginning with that sequence number |
 * | `effect:ID` | a pending effect |
 * | any other `KIND:NUMBER` | a "page" of timers, idempotency keys, events or clients, which `SystemState` manages |
 *
 * @module
 */
import { Malformed } from '../core/index.ts'
import { checkedHead, headText, parseHead, type Head } from './log/head.ts'
import type { MachineState } from './machine-state.ts'
import type { Outcome } from './sessions.ts'
import { isNumber } from './stored-json.ts'
import { isPageName } from './system/system-state.ts'
import { decodeValue, encodeValue } from './values.ts'

type Records = ReadonlyMap<string, string>
/** Outcomes with the sequence numbers of their commands. */
type Results = readonly (readonly [number, Outcome])[]

/** Converts a head to records. The head may list all of its results and effects, or only those that are new. */
export function recordsOf(head: Head): Map<string, string> {
  const sessions = head.sessions.map((session) => ({ ...session, outcomes: [] }))
  const records = new Map([['head', headText({ ...head, sessions, effects: [] })]])

  for (const { number, outcomes } of head.sessions)
    if (outcomes.length > 0) records.set(resultsKey(number, outcomes), encodeValue(outcomes, 'results'))
  for (const [id, effect] of head.effects) records.set(effectKey(id), encodeValue(effect, 'effect'))
  return records
}

function resultsKey(session: number, results: Results): string {
  // Each result is a pair whose first item is the sequence number.
  return `results:${session}:${results[0]?.[0]}`
}

function effectKey(id: number): string {
  return `effect:${id}`
}

/** Tracks which records a storage has. `ReplicatedMachine` calls `read` at startup, and `changes` for each save. */
export class HeadRecords {
  /** The ID of the newest effect at the time of the last save. IDs increase. */
  private lastSavedEffect = 0
  /** The IDs of saved effects that have been performed since then, so that their records must be deleted. */
  private performedEffects: number[] = []
  /** The saved records of results by key, each with its session and the highest sequence number in it. */
  private readonly resultRecords = new Map<string, { readonly session: number; readonly highest: number }>()

  /** Returns the head that the storage's records contain, and tracks them from now on. Throws `Malformed`. */
  read(records: Records): Head {
    // A missing record is parsed as `null`, which is refused like any other invalid head.
    const head = parseHead(records.get('head') ?? 'null')
    const effects: (readonly [number, unknown])[] = []
    const resultsBySession = new Map(head.sessions.map(({ number }) => [number, [] as Results[]]))
    this.resultRecords.clear()

    for (const [key, text] of records) {
      if (key === 'head' || isPageName(key)) continue

      // The second part of the key is an effect's ID or a session's number.
      const [kind, digits] = key.split(':')
      const id = Number(digits)
      const sessionResults = kind === 'results' ? resultsBySession.get(id) : undefined

      if (kind === 'effect' && Number.isSafeInteger(id)) effects.push([id, decodeValue(text)])
      else if (sessionResults !== undefined) sessionResults.push(this.readResults(id, text))
      else throw new Malformed(`the saved state has the unknown record ${key}`)
    }

    this.lastSavedEffect = head.lastEffect
    this.performedEffects = []

    // A record is deleted only as a whole, so it may still hold some results below the session's `lowest`.
    const sessions = head.sessions.map((session) => {
      const saved = (resultsBySession.get(session.number) ?? []).flat()
      const outcomes = saved.filter(([sequence]) => sequence >= session.lowest)
      return { ...session, outcomes: outcomes.toSorted(byFirstItem) }
    })
    return checkedHead({ ...head, sessions, effects: effects.toSorted(byFirstItem) })
  }

  private readResults(session: number, text: string): Results {
    const results = decodeValue(text)
    if (!Array.isArray(results) || !results.every((result) => Array.isArray(result) && isNumber(result[0])))
      throw new Malformed('the saved state has invalid results')

    this.trackResults(session, results as Results)
    return results as Results
  }

  /** Notes that the storage has a record with these results, so that `changes` can delete it later. */
  private trackResults(session: number, results: Results): void {
    const highest = results.reduce((most, [sequence]) => Math.max(most, sequence), 0)
    this.resultRecords.set(resultsKey(session, results), { session, highest })
  }

  /** Notes that the effect's record must be deleted. An effect that is newer than the last save has no record. */
  effectPerformed(id: number): void {
    if (id <= this.lastSavedEffect) this.performedEffects.push(id)
  }

  /** Returns the records that have changed since the last call. An undefined value means that the record is deleted. */
  changes(state: MachineState): Map<string, string | undefined> {
    const unsaved = state.headWith(state.sessions.takeUnsaved(), this.unsavedEffects(state))
    const changes: Map<string, string | undefined> = recordsOf(unsaved)

    for (const id of this.performedEffects.splice(0)) changes.set(effectKey(id), undefined)
    this.lastSavedEffect = unsaved.lastEffect

    for (const { number, outcomes } of unsaved.sessions) if (outcomes.length > 0) this.trackResults(number, outcomes)
    this.deleteObsoleteResults(unsaved.sessions, changes)

    // Add the pages that have changed.
    state.system.takeUnsaved(changes)
    return changes
  }

  /** Deletes each record of results whose session has expired, or no longer waits for any result in it. */
  private deleteObsoleteResults(sessions: Head['sessions'], changes: Map<string, string | undefined>): void {
    const lowestBySession = new Map(sessions.map((session) => [session.number, session.lowest]))

    for (const [key, { session, highest }] of this.resultRecords) {
      const lowest = lowestBySession.get(session)
      const isNeeded = lowest !== undefined && highest >= lowest
      if (isNeeded) continue

      this.resultRecords.delete(key)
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
