/**
 * Runs a single statement or a batch: alone, or in a group with others. These functions may be repeated.
 *
 * @module
 */
import { andThen, type Eventual } from '../../platform/eventual.ts'
import { present } from '../../core/assert.ts'
import { isPortable, isSlow, writeKindOf, type WriteKind } from '../transactions/transaction-source.ts'
import { SqlError, type GroupedWrite, type SqlChange, type SqlContext } from '../sql/contract.ts'
import type { SqlOutcome, SqlState } from '../sql/contract.ts'
import type { IntMode } from './client-interface.ts'
import { integerOutOfRange, outcomeOf, untilFailure } from './outcomes.ts'
import { isRepresentable } from './result-set.ts'
import type { Statement } from './statement.ts'

/** One statement outside any transaction if its context `isAutocommit`, and otherwise a batch. */
export interface SqlWrite {
  readonly statements: readonly Statement[]
  readonly context: SqlContext
  readonly intMode: IntMode
  readonly permit: WritePermit
  /** Whether it is the last write that its group's current attempt has begun. */
  isRunning?: boolean
  /** Like that of `permit`, for this write alone. */
  refusal?: Error
}

/** Shared by the writes of one connection, so that it can withdraw those that have not been proposed yet. */
export interface WritePermit {
  /** Once this is set, none of these writes starts or goes on, and each fails with it. */
  refusal?: Error
}

/** Thrown to undo a write that is alone. The last outcome is its failure. */
export class FailedWrite extends Error {
  readonly outcomes: SqlOutcome[]

  constructor(outcomes: SqlOutcome[]) {
    super('a statement has failed')
    this.outcomes = outcomes
  }
}

/** A write that is withdrawn does not start. It cannot throw instead, because its group must go on. */
export function wantedStatementsOf(write: SqlWrite): readonly Statement[] {
  return isWanted(write) ? write.statements : []
}

export function isWanted({ permit, refusal }: SqlWrite): boolean {
  return (refusal ?? permit.refusal) === undefined
}

/** Returns the outcomes up to the first failure. */
function run(change: SqlChange, write: SqlWrite): Eventual<SqlOutcome[]> {
  const { context, intMode } = write

  // An integer that the client cannot return must undo its batch too.
  const checkRange = (outcome: SqlOutcome): SqlOutcome =>
    context.isAutocommit || outcome.type === 'failure' || isRepresentable(outcome, intMode)
      ? outcome
      : integerOutOfRange

  const runOne = (statement: Statement): Eventual<SqlOutcome> =>
    andThen(outcomeOf(change, statement, context), checkRange)
  return untilFailure(wantedStatementsOf(write), runOne, context)
}

/** Runs a write as the whole change. A single statement that fails commits what SQLite keeps of it, as with OR FAIL. */
export function runOrUndo(change: SqlChange, write: SqlWrite): Eventual<SqlOutcome[]> {
  return andThen(run(change, write), (outcomes) => {
    const last = outcomes.at(-1)
    const mustUndo = last?.type === 'failure' && (last.endsTransaction || !write.context.isAutocommit)

    if (mustUndo) throw new FailedWrite(outcomes)
    return outcomes
  })
}

/** Returns the outcomes of each write. */
export function runGroup(change: SqlChange, writes: readonly SqlWrite[]): Eventual<SqlOutcome[][]> {
  const noteRunning = (running: SqlWrite | undefined): void => {
    for (const write of writes) write.isRunning = write === running
  }
  const groupedOf = (write: SqlWrite): GroupedWrite => ({
    context: write.context,
    run: (same) => {
      if (isWanted(write)) noteRunning(write)
      return run(same, write)
    },
  })

  noteRunning(undefined)
  return present(change.executeGroup?.(writes.map(groupedOf)), 'only pages have groups')
}

/** See `Groupable`. */
export function withdrawRunning(writes: readonly SqlWrite[], reason: Error): boolean {
  const wanted = writes.filter(isWanted)
  const running = wanted.find(({ isRunning }) => isRunning === true)
  if (running === undefined || wanted.length === 1) return false

  running.refusal = reason
  return true
}

export function assessGroup(state: SqlState, writes: readonly SqlWrite[]): WriteKind {
  const kinds = writes.map(({ statements, context }) => state.assess?.(statements, context) ?? 'short')
  return writeKindOf({ isSlow: kinds.some(isSlow), isPortable: kinds.every(isPortable) })
}

export function checkPermit({ refusal }: WritePermit): void {
  if (refusal !== undefined) throw refusal
}

/** Returns a write's outcomes, or throws if it has failed without a statement that is to blame. */
export function confirmed({ statements, permit, refusal }: SqlWrite, outcomes: SqlOutcome[]): SqlOutcome[] {
  if (outcomes.length === 0 && statements.length > 0)
    throw present(refusal ?? permit.refusal, 'the write was withdrawn')

  const ofCommit = outcomes[statements.length]
  if (ofCommit?.type === 'failure') throw new SqlError(ofCommit)
  return outcomes
}
