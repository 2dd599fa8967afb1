/**
 * The _head_ is Synod's own part of the replicated state: counters, sessions with their results, and pending effects. A
 * storage with its own files, such as SQLite, keeps it as text records by key, so that a save costs only what has
 * changed. A result or an effect is written once, and deleted once.
 *
 * | key | value |
 * |---|---|
 * | `head` | the head, without results and effects |
 * | `results:SESSION:SEQUENCE` | the session's results that one save has added, beginning with that sequence number |
 * | `effect:ID` | a pending effect |
 * | `KIND:NUMBER` | a page of the `SystemState`, which has the timers, idempotency keys, events and clients |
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

/** Returns the records of a whole head, or of one that lists only the results and effects that are new. */
export function recordsOf(head: Head): Map<string, string> {
  const sessions = head.sessions.map((session) => ({ ...session, outcomes: [] }))
  const records = new Map([['head', headText({ ...head, sessions, effects: [] })]])

  for (const { number, outcomes } of head.sessions)
    if (outcomes.length > 0) records.set(resultsKey(number, outcomes), encodeValue(outcomes, 'results'))
  for (const [id, effect] of head.effects) records.set(effectKey(id), encodeValue(effect, 'effect'))
  return records
}

function resultsKey(session: number, results: Results): string {
  return `results:${session}:${results[0]?.[0]}`
}

function effectKey(id: number): string {
  return `effect:${id}`
}

/** Tracks which records a storage has. `ReplicatedMachine` calls `read` at startup, and `changes` for each save. */
export class HeadRecords {
  /** The ID of the newest effect at the time of the last save. */
  private lastEffect = 0
  /** The saved effects that were performed since then. */
  private performed: number[] = []
  /** The saved records of results by key, each with the highest sequence number in it. */
  private readonly results = new Map<string, { readonly session: number; readonly highest: number }>()

  /** Returns the head that the storage's records contain, and tracks them from now on. Throws `Malformed`. */
  read(records: Records): Head {
    // A missing record is parsed as `null`, which is refused like any other invalid head.
    const head = parseHead(records.get('head') ?? 'null')
    const effects: (readonly [number, unknown])[] = []
    const results = new Map(head.sessions.map(({ number }) => [number, [] as Results[]]))
    this.results.clear()

    for (const [key, text] of records) {
      if (isPageName(key)) continue

      const [kind, digits] = key.split(':')
      const number = Number(digits)
      if (kind === 'effect' && Number.isSafeInteger(number)) effects.push([number, decodeValue(text)])
      else if (kind === 'results' && results.has(number)) results.get(number)?.push(this.readResults(number, text))
      else if (key !== 'head') throw new Malformed(`the saved state has the unknown record ${key}`)
    }

    this.lastEffect = head.lastEffect
    this.performed = []

    // A record may still hold results below the session's `lowest`, for which nobody waits any more.
    const sessions = head.sessions.map((session) => {
      const outcomes = (results.get(session.number) ?? []).flat().filter(([sequence]) => sequence >= session.lowest)
      return { ...session, outcomes: outcomes.toSorted(byNumber) }
    })
    return checkedHead({ ...head, sessions, effects: effects.toSorted(byNumber) })
  }

  private readResults(session: number, text: string): Results {
    const results = decodeValue(text)
    if (!Array.isArray(results) || !results.every((result) => Array.isArray(result) && isNumber(result[0])))
      throw new Malformed('the saved state has invalid results')

    return this.track(session, results as Results)
  }

  /** Notes that the storage has a record with these results, so that `changes` can delete it later. Returns them. */
  private track(session: number, results: Results): Results {
    const highest = results.reduce((most, [sequence]) => Math.max(most, sequence), 0)
    this.results.set(resultsKey(session, results), { session, highest })
    return results
  }

  /** Notes that the effect's record must be deleted. An effect that is newer than the last save has no record. */
  effectPerformed(id: number): void {
    if (id <= this.lastEffect) this.performed.push(id)
  }

  /** Returns the records that have changed since the last call. Undefined deletes a record. */
  changes(state: MachineState): Map<string, string | undefined> {
    const unsaved = state.headWith(state.sessions.takeUnsaved(), this.unsavedEffects(state))
    const changes: Map<string, string | undefined> = recordsOf(unsaved)

    for (const id of this.performed.splice(0)) changes.set(effectKey(id), undefined)
    this.lastEffect = unsaved.lastEffect

    for (const { number, outcomes } of unsaved.sessions) if (outcomes.length > 0) this.track(number, outcomes)

    // A record is obsolete once its session has expired, or no longer waits for any of its results.
    const lowest = new Map(unsaved.sessions.map((session) => [session.number, session.lowest]))
    for (const [key, { session, highest }] of this.results) {
      if (highest >= (lowest.get(session) ?? Infinity)) continue

      this.results.delete(key)
      changes.set(key, undefined)
    }

    state.system.takeUnsaved(changes)
    return changes
  }

  private unsavedEffects({ effects, lastEffect }: MachineState): [number, unknown][] {
    // After a restore the IDs jump, and there are too many to try each one.
    if (lastEffect - this.lastEffect > effects.size) return [...effects].filter(([id]) => id > this.lastEffect)

    const unsaved: [number, unknown][] = []
    for (let id = this.lastEffect + 1; id <= lastEffect; id++) if (effects.has(id)) unsaved.push([id, effects.get(id)])
    return unsaved
  }
}

function byNumber([a]: readonly [number, unknown], [b]: readonly [number, unknown]): number {
  return a - b
}
