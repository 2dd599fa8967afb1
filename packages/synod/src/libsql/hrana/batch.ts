/**
 * Runs a batch: a list of statements, each of which may have a condition on the outcomes of the earlier ones.
 *
 * Clients send a whole transaction this way, as BEGIN, statements that each depend on the one before, COMMIT, and a
 * ROLLBACK in case that was not reached. Such steps run as one read or write of the member. That usually needs no lock,
 * and may use a thread.
 *
 * @module
 */
import { SqlError } from '../sql/contract.ts'
import { controlOf, type Control } from '../client/control.ts'
import { LibsqlError } from '../client/errors.ts'
import { emptyResult } from '../client/outcomes.ts'
import type { Statement } from '../client/statement.ts'
import type { Condition, SqlReference, Step } from './requests.ts'
import type { StepOutcome } from './responses.ts'
import type { Statements } from './statements.ts'

export async function runBatch(steps: readonly Step[], statements: Statements): Promise<StepOutcome[]> {
  const { stream } = statements
  const outcomes: StepOutcome[] = []

  for (let step = steps[0]; step !== undefined; step = steps[outcomes.length]) {
    const isDue = step.condition === undefined || holds(step.condition, outcomes, stream.isInTransaction)
    if (!isDue) {
      outcomes.push(undefined)
      continue
    }

    const body = wholeTransactionAt(steps, outcomes.length, statements)
    if (body === undefined) outcomes.push(await statements.execute(step.statement))
    else await runTogether(body, steps, outcomes, statements)
  }
  return outcomes
}

function holds(condition: Condition, outcomes: readonly StepOutcome[], isInTransaction: boolean): boolean {
  const partHolds = (part: Condition): boolean => holds(part, outcomes, isInTransaction)

  switch (condition.type) {
    case 'ok':
      return outcomes[condition.step]?.type === 'result'
    case 'error':
      return outcomes[condition.step]?.type === 'error'
    case 'not':
      return !partHolds(condition.part)
    case 'and':
      return condition.parts.every(partHolds)
    case 'or':
      return condition.parts.some(partHolds)
    case 'is_autocommit':
      return !isInTransaction
  }
}

/** If a whole transaction begins at `start`, this returns the statements between its BEGIN and its COMMIT. */
function wholeTransactionAt(steps: readonly Step[], start: number, statements: Statements): Statement[] | undefined {
  if (!statements.canExecuteTogether([])) return undefined

  try {
    const commitAt = commitOfWholeTransaction(steps, start, (sql) => statements.stream.textOf(sql))
    if (commitAt === undefined) return undefined

    // The BEGIN, the COMMIT and the ROLLBACK must have valid arguments too.
    const bound = steps.slice(start, commitAt + 2).map(({ statement }) => statements.bind(statement))
    const body = bound.slice(1, -2)
    return statements.canExecuteTogether(body) ? body : undefined
  } catch (error) {
    // The steps then run one by one, and the one that is to blame reports its error.
    if (error instanceof LibsqlError) return undefined
    throw error
  }
}

/** If a whole transaction begins at `start`, this returns the position of its COMMIT. */
export function commitOfWholeTransaction(
  steps: readonly Step[],
  start: number,
  textOf: (sql: SqlReference) => string,
): number | undefined {
  const typeAt = (index: number): Control['type'] | undefined => {
    const step = steps[index]
    return step && controlOf(textOf(step.statement.sql))?.type
  }
  if (typeAt(start) !== 'begin') return undefined

  let commitAt = start + 1
  for (; ; commitAt++) {
    const type = typeAt(commitAt)
    if (type === 'begin' || type === 'rollback') return undefined
    if (!isSuccessOf(commitAt - 1, steps[commitAt]?.condition)) return undefined
    if (type === 'commit') break
  }

  // Without its ROLLBACK, the client could go on with a transaction in which a statement has failed.
  const isRollback = typeAt(commitAt + 1) === 'rollback'
  const condition = whileInTransaction(steps[commitAt + 1]?.condition)
  const undoesFailure = isRollback && condition?.type === 'not' && isSuccessOf(commitAt, condition.part)

  const hasBody = commitAt > start + 1
  return undoesFailure && hasBody ? commitAt : undefined
}

function isSuccessOf(step: number, condition: Condition | undefined): boolean {
  const essence = whileInTransaction(condition)
  return essence?.type === 'ok' && essence.step === step
}

/** Removes the part of a condition that only asks whether the transaction is still open. */
function whileInTransaction(condition: Condition | undefined): Condition | undefined {
  if (condition?.type !== 'and') return condition

  const others = condition.parts.filter((part) => part.type !== 'not' || part.part.type !== 'is_autocommit')
  return others.length === 1 ? others[0] : condition
}

/** Adds the outcomes from the BEGIN up to the COMMIT or the first failure. The conditions then skip the other steps. */
async function runTogether(
  body: readonly Statement[],
  steps: readonly Step[],
  outcomes: StepOutcome[],
  statements: Statements,
): Promise<void> {
  const elapsedMs = statements.stopwatch()
  const [attempt] = await Promise.allSettled([statements.executeTogether(body)])
  const durationMs = elapsedMs()

  // No single statement is to blame. Clients look for errors in the order of the steps, so the BEGIN gets it.
  if (attempt.status === 'rejected') return void outcomes.push(statements.failureOf(attempt.reason))

  outcomes.push(await statements.encode(emptyResult, '', false))

  for (const [at, outcome] of attempt.value.entries()) {
    if (outcome.type === 'failure') return void outcomes.push(statements.failureOf(new SqlError(outcome)))

    const wantsRows = steps[outcomes.length]?.statement.wantsRows ?? true
    outcomes.push(await statements.encode(outcome, body[at]?.sql ?? '', wantsRows))
  }

  // Only the duration of the whole is known, so the COMMIT reports that.
  outcomes.push(await statements.encode(emptyResult, '', false, durationMs))
}
