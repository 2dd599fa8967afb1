/**
 * A member's queries, which must return the data that plain SQLite had at the same log index.
 *
 * @module
 */
import { choose } from '../../core/index.ts'
import { isPending } from '../../platform/eventual.ts'
import { pick } from '../../simulator/index.ts'
import { NeedsTransaction, ViewEnded } from '../../sqlite/interactive/contract.ts'
import type { SqlContext, SqlOutcome, SqlView } from '../../sqlite/interactive/contract.ts'
import type { PagesGuarantee } from './guarantees.ts'
import { isLostObject, isTooLarge } from './refusals.ts'
import type { Host } from './host.ts'
import { observe, type Observed, type State } from './reference.ts'
import { resultOf, type Steps } from './steps.ts'
import { contextOf } from './storage-driver.ts'
import { demandEqual, oneIn } from './trial.ts'

export const readsMax = 3

/** The member has the data of its log index, whatever is pending or staged. */
export function checkData(host: Host): void {
  const { index } = host.member

  for (const expected of host.trial.log.stateAt(index)) {
    const outcome = queryNow(host, expected.sql)
    if (outcome !== undefined) checkOutcome(host, 'a query sees the applied state', { index, outcome, expected })
  }
}

/** Returns undefined if the query would have to wait for a statement on a thread. */
export function queryNow({ member }: Host, sql: string, context?: SqlContext): SqlOutcome | undefined {
  try {
    return member.storage.state.query(sql, [], context)
  } catch (error) {
    if (error instanceof NeedsTransaction) return undefined
    throw error
  }
}

interface Query {
  /** The log index whose data it must see. */
  readonly index: number
  readonly outcome: SqlOutcome
  readonly expected: Observed
}

export function checkOutcome(host: Host, guarantee: PagesGuarantee, { index, outcome, expected }: Query): void {
  if (host.hasChangedBytes || host.isDueToAccident(outcome) || isLostObject(outcome) || isTooLarge(outcome)) return

  const found = observe(expected.sql, outcome)
  demandEqual(host.trial, guarantee, { subject: `${host.name}, at index ${index},`, found, expected })
}

/** Begins a read transaction, which makes some queries later. */
export function beginReadTransaction(host: Host): void {
  const { member, trial } = host
  if (host.reads.size >= readsMax) return

  const hasForeignKeys = oneIn(trial, 2)
  const view = member.storage.state.beginRead?.({ ...contextOf(), hasForeignKeys })
  if (view === undefined) return

  const setting = {
    sql: 'SELECT * FROM pragma_foreign_keys',
    columns: ['foreign_keys'],
    rows: [[BigInt(hasForeignKeys)]],
  }
  const state = [...trial.log.stateAt(member.index), setting]
  const queries = Array.from({ length: 1 + choose(trial.random, 6) }, () => someOf(host, state))
  host.reads.add(readIn(host, view, member.index, queries))
}

/** Returns one query, or all of them. */
function someOf({ trial }: Host, state: State): State {
  return oneIn(trial, 2) ? state : [pick(trial.random, state)]
}

/** Begins a single query, if that is one for a thread. */
export function beginSlowQuery(host: Host): void {
  const { member, trial } = host
  if (host.reads.size >= readsMax) return

  const query = pick(trial.random, trial.log.stateAt(member.index))
  const view = member.storage.state.viewIfSlow?.([{ sql: query.sql, values: [] }], contextOf())
  if (view !== undefined) host.reads.add(readIn(host, view, member.index, [[query]]))
}

/** Runs the queries of each batch one after another, and pauses between the batches. */
export function* readIn(host: Host, view: SqlView, index: number, batches: readonly State[]): Steps {
  const { checks, log, random } = host.trial

  try {
    for (const batch of batches) {
      for (const expected of batch) {
        const query = view.query(expected.sql, [])
        if (isPending(query)) checks.count('queries on threads')

        const outcome = yield* resultOf(query)
        if (isTemporaryViewGone(outcome)) continue

        checkOutcome(host, 'a view keeps its state', { index, outcome, expected })
        if (log.stateAt(host.member.index) !== log.stateAt(index)) checks.count('queries on a view of an earlier state')
      }

      // Some programs keep their read transaction open across several writes.
      const pauses = oneIn(host.trial, 3) ? choose(random, 12) : 0
      for (let pause = 0; pause <= pauses; pause++) yield
    }
  } catch (error) {
    // A query of a temporary object cannot run while its client's connection is in use.
    if (!(error instanceof ViewEnded || error instanceof NeedsTransaction)) throw error
    if (error instanceof ViewEnded) checks.count('views that the member ended')
  }
  view.close()
}

/** Temporary objects belong to no state, so a client may drop one during its own read transaction. */
function isTemporaryViewGone(outcome: SqlOutcome): boolean {
  return outcome.type === 'failure' && outcome.message === 'no such table: seen_counters'
}

export function continueRead(host: Host): void {
  if (host.reads.size === 0) return

  const read = pick(host.trial.random, [...host.reads])
  if (read.next().done === true) host.reads.delete(read)
}
