import { present } from 'synod/internal/core'
import type { Checks } from '../checks.ts'
import type { LibsqlCoverageGoal, LibsqlGuarantee } from './guarantees.ts'
import { statesOf, type Entry, type FinalState, type Observation, type State } from './ledger.ts'

export type LibsqlChecks = Checks<LibsqlGuarantee, LibsqlCoverageGoal>

/**
 * What a caller was told.
 *
 * - `committed`: its writes were applied.
 * - `confirmed`: it has written nothing, and its results are final. It was a read, a rollback or a SQL error.
 * - `abandoned`: it has closed its transaction, which confirms nothing.
 * - `rejected`: nothing was applied.
 * - `unknown`: it may have been applied.
 */
export type Outcome = 'committed' | 'confirmed' | 'abandoned' | 'rejected' | 'unknown'

/** One transaction, read or backup that has ended. It is plain data, so that a process can send it to another. */
export interface Call {
  readonly id: string
  /** The name of its program in the workload. */
  readonly kind: string
  /** Names one incarnation of a member. */
  readonly client: string
  /** The times of the call and of its response, on a clock that all callers share. */
  readonly began: number
  readonly ended: number
  readonly outcome: Outcome
  /** The message of a rejection or an unknown outcome. */
  readonly error?: string
  /** Synod's code for a rejection. */
  readonly reason?: string
  /** What it saw before its own writes. */
  readonly before: readonly Observation[]
  /** What it saw after them. */
  readonly after: readonly Observation[]
  /** Whether it is a local read, which may miss the writes of other clients. */
  readonly isLocal?: boolean
  /** The ID of a write that it must see or follow, although that write was not awaited. */
  readonly follows?: string | undefined
  /** The ID of a write that a read must not see, because its client has called that afterward. */
  readonly precedes?: string | undefined
  /** Whether no transaction or slow write can delay the write that a read `follows`. */
  readonly isUnobstructed?: boolean
}

/** A call with its position in the serial order. */
interface PlacedCall {
  readonly call: Call
  /** The place of the state on which it ran. */
  readonly from: number
  /** The place of the state that it left. */
  readonly to: number
}

/**
 * Throws a `Violation` unless the calls are strictly serializable. The ledger gives their order, so this needs no search.
 * It may have entries without a call, because a process that is killed does not report its last calls.
 */
export function checkHistory(checks: LibsqlChecks, calls: readonly Call[], members: readonly FinalState[]): void {
  const { ledger } = present(members[0], 'a member has reported its state')
  const states = statesOf(ledger)
  checkLedger(checks, ledger)

  for (const member of members) {
    const hasSameLedger = JSON.stringify(member.ledger) === JSON.stringify(ledger)
    const isSame = hasSameLedger && agree(member.summary, states.at(-1))
    const details = (): string => JSON.stringify({ hasSameLedger, actual: member.summary, expected: states.at(-1) })
    checks.demand('all members keep running, with the same state', isSame, details)
  }

  for (const call of calls) if (call.kind === 'read-only') checkOneState(checks, call)

  const places = new Map(ledger.map(({ id, place }) => [id, place]))
  const placed = calls.flatMap((call) => placeCall(checks, call, places.get(call.id), states) ?? [])
  checkRealTime(checks, placed)
  checkClientOrder(checks, placed)
}

function checkLedger(checks: LibsqlChecks, ledger: readonly Entry[]): void {
  const ids = new Set<string>()

  for (const [index, entry] of ledger.entries()) {
    const previous = ledger[index - 1]
    const details = (): string => JSON.stringify({ previous, entry })

    checks.demand('a rejected or rolled back transaction leaves no trace', entry.action !== 'discard', details)
    checks.demand('a transaction is applied at most once', !ids.has(entry.id), details)
    ids.add(entry.id)

    const isLinked = entry.place === index && (entry.after === null || entry.after === (previous?.mark ?? ''))
    checks.demand('a transaction is applied to the state that it saw', isLinked, details)
  }
}

/** This holds whatever the outcome, so it also covers the results of a transaction that has failed. */
function checkOneState(checks: LibsqlChecks, call: Call): void {
  const combined = Object.assign({}, ...call.before) as State
  checks.demand('a read transaction sees one state', agree(call.before, combined), () => JSON.stringify(call))
}

/** Checks a call's results. `place` is that of its entry, if any. Returns undefined if the call has had no effect. */
function placeCall(
  checks: LibsqlChecks,
  call: Call,
  place: number | undefined,
  states: readonly State[],
): PlacedCall | undefined {
  const { outcome, before, after } = call
  const isApplied = place !== undefined
  const from = isApplied ? place - 1 : (before[0]?.place ?? -1)
  const details = (): string => JSON.stringify({ call, place, before: states[from], after: states[place ?? -1] })

  if (outcome === 'committed') checks.demand('an acknowledged transaction is applied', isApplied, details)
  else if (outcome !== 'unknown')
    checks.demand('a rejected or rolled back transaction leaves no trace', !isApplied, details)

  if (isApplied) {
    const sawItsPlace = agree(before, states[from]) && agree(after, states[place])
    checks.demand('a transaction is applied to the state that it saw', sawItsPlace, details)
    return { call, from, to: place }
  }

  // The results of a transaction that has failed were provisional.
  if (outcome !== 'confirmed') return undefined

  checks.demand('reads, rollbacks and errors come from a committed state', agree(before, states[from]), details)
  return { call, from, to: from }
}

/** Whether there is such a state, and every field that was observed has its value. */
function agree(observations: readonly Observation[], state: State | undefined): boolean {
  if (state === undefined) return false

  const fields = observations.flatMap((observation) => Object.entries(observation))
  return fields.every(([name, value]) => state[name as keyof State] === value)
}

/** Demands that each call ran on a state at least as new as those of all calls that had ended when it began. */
function checkRealTime(checks: LibsqlChecks, placed: readonly PlacedCall[]): void {
  // A call with an unknown outcome may take effect after its response.
  const known = placed.filter(({ call }) => call.outcome !== 'unknown')
  const events = [
    ...placed.map((one) => ({ time: one.call.began, isEnd: false, one })),
    ...known.map((one) => ({ time: one.call.ended, isEnd: true, one })),
  ]

  let newest: PlacedCall | undefined
  const newestWrites = new Map<string, PlacedCall>()

  // The sort is stable, so at equal times a call begins before another ends.
  for (const { isEnd, one } of events.toSorted((a, b) => a.time - b.time)) {
    const { client, isLocal = false, outcome } = one.call
    const ownWrite = newestWrites.get(client)

    if (isEnd) {
      if (one.to > (newest?.to ?? 0)) newest = one
      if (outcome === 'committed' && one.to > (ownWrite?.to ?? 0)) newestWrites.set(client, one)
    } else if (isLocal) demandOrder(checks, 'a read sees the earlier writes of its client', ownWrite, one)
    else demandOrder(checks, 'calls see everything that was seen before', newest, one)
  }
}

function checkClientOrder(checks: LibsqlChecks, placed: readonly PlacedCall[]): void {
  const writes = new Map(placed.filter(({ call }) => call.outcome === 'committed').map((one) => [one.call.id, one]))

  for (const later of placed) {
    const write = writes.get(later.call.follows ?? '')
    const guarantee =
      later.call.kind === 'read'
        ? 'a read sees the earlier writes of its client'
        : 'the writes of a client are applied in the order of their calls'
    demandOrder(checks, guarantee, write, later)
  }

  for (const read of placed) {
    const write = writes.get(read.call.precedes ?? '')
    if (write !== undefined) demandOrder(checks, 'a read sees no later write of its client', read, write)
  }
}

function demandOrder(
  checks: LibsqlChecks,
  guarantee: LibsqlGuarantee,
  earlier: PlacedCall | undefined,
  later: PlacedCall,
): void {
  if (earlier === undefined) return
  checks.demand(guarantee, later.from >= earlier.to, () => JSON.stringify({ earlier, later }))
}
