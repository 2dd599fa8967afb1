import { andThen, inSequence, type Eventual } from '../../platform/eventual.ts'
import type { OpenTransaction } from '../transactions/transaction-source.ts'
import { type SqlChange, type SqlContext, SqlError, type SqlOutcome } from '../sql/contract.ts'
import { CallOrder } from './call-order.ts'
import type { InArgs, InStatement, IntMode, ResultSet, Transaction } from './client-interface.ts'
import { batchErrorOf, clientErrorOf, transactionClosedError, withClientErrors } from './errors.ts'
import {
  emptyResult,
  firstFailureOf,
  outcomeOf,
  readResultOf,
  resultOf,
  throwFailure,
  unlessFatal,
} from './outcomes.ts'
import { isRepresentable } from './result-set.ts'
import { splitScript } from './script.ts'
import { type GivenStatement, type Statement, statementOf, statementsOf } from './statement.ts'

/** An open transaction, whether `client.transaction()` or a `BEGIN` has begun it. */
export class LibsqlTransaction implements Transaction {
  readonly #open: OpenTransaction<SqlChange>
  readonly #intMode: IntMode
  readonly #context: SqlContext
  readonly #order = new CallOrder()
  /** Whether the program has ended the transaction. After an abort it is still false, and calls report the reason. */
  #isEnded = false

  constructor(open: OpenTransaction<SqlChange>, intMode: IntMode, context: SqlContext) {
    this.#open = open
    this.#intMode = intMode
    this.#context = context
  }

  get closed(): boolean {
    return !this.#open.isOpen
  }

  async execute(given: InStatement, args?: InArgs): Promise<ResultSet> {
    const statement = statementOf(given, args, this.#intMode)
    try {
      return resultOf(await this.#order.enter(() => this.run(statement)), this.#intMode)
    } catch (error) {
      throw clientErrorOf(error)
    }
  }

  async batch(given: GivenStatement[]): Promise<ResultSet[]> {
    const statements = statementsOf(given, this.#intMode)
    const results: ResultSet[] = []

    const runBody = async (body: readonly Statement[]): Promise<void> => {
      const outcomes = await this.#performBatch(body)
      for (const outcome of outcomes) results.push(await readResultOf(outcome, results.length, this.#intMode))
    }
    const completed = await this.#runUntilEnd(statements, runBody)
    if (completed < statements.length) throw batchErrorOf(transactionClosedError(), completed)

    // The last statement was a COMMIT or ROLLBACK.
    if (results.length < completed) results.push(await resultOf(emptyResult, this.#intMode))
    return results
  }

  async executeMultiple(sql: string): Promise<void> {
    const statements = splitScript(sql)

    const runBody = async (body: readonly Statement[]): Promise<void> => {
      const failure = await this.#open.perform((change) =>
        andThen(firstFailureOf(change, body, this.#context), unlessFatal),
      )
      throwFailure(failure)
    }
    const completed = await this.#runUntilEnd(statements, runBody)
    if (completed < statements.length) throw transactionClosedError()
  }

  async commit(): Promise<void> {
    await withClientErrors(this.#order.enter(() => this.end('commit')))
  }

  async rollback(): Promise<void> {
    // Drivers roll back after a failed commit too. A second error would then hide the first.
    await withClientErrors(this.#order.enter(async () => (this.#isEnded ? undefined : this.end('rollback'))))
  }

  close(): void {
    void this.#order.enter(async () => {
      this.#isEnded = true
      this.#open.abandon()
    })
  }

  /** Submits one statement at once. Errors are those of the layers below. */
  run(statement: Statement): Promise<SqlOutcome> {
    if (this.#isEnded) return Promise.reject(transactionClosedError())

    const type = statement.control?.type
    if (type === 'commit' || type === 'rollback') return this.end(type)

    return this.#open.perform((change) => andThen(outcomeOf(change, statement, this.#context), unlessFatal))
  }

  /** Submits a step that changes nothing. Errors are those of the layers below. */
  perform<Result>(step: (change: SqlChange) => Eventual<Result>): Promise<Result> {
    return this.#open.perform(step)
  }

  /** Submits the commit or the rollback at once. Errors are those of the layers below. */
  async end(ending: 'commit' | 'rollback'): Promise<SqlOutcome> {
    if (this.#isEnded) throw transactionClosedError()
    this.#isEnded = true

    try {
      await (ending === 'commit' ? this.#open.commit() : this.#open.rollback())
      return emptyResult
    } finally {
      this.#context.hasOutcome = true
    }
  }

  /**
   * Gives `runBody` the statements before the first COMMIT or ROLLBACK, and then runs that one. Returns the number of
   * statements that have run, because none runs after the transaction's end.
   */
  async #runUntilEnd(
    statements: readonly Statement[],
    runBody: (body: readonly Statement[]) => Promise<void>,
  ): Promise<number> {
    const end = statements.findIndex(({ control }) => control?.type === 'commit' || control?.type === 'rollback')
    const ending = statements[end]

    const call = async (): Promise<number> => {
      if (this.#isEnded) return 0
      if (ending === undefined) return runBody(statements).then(() => statements.length)

      // The transaction ends only if the body succeeds, so later calls must wait for its result.
      const release = this.#order.hold()
      try {
        if (end > 0) await runBody(statements.slice(0, end))
        await this.run(ending)
        return end + 1
      } finally {
        release()
      }
    }

    return await withClientErrors(this.#order.enter(call))
  }

  /** Runs statements as one step, up to the first one for which the program will get an error. */
  async #performBatch(statements: readonly Statement[]): Promise<SqlOutcome[]> {
    // The step may be repeated. These are the outcomes of each run that has failed, by its failure.
    const runs = new Map<SqlOutcome, SqlOutcome[]>()

    const isLast = (outcome: SqlOutcome): boolean =>
      outcome.type === 'failure' || !isRepresentable(outcome, this.#intMode)

    const step = (change: SqlChange): Eventual<SqlOutcome[]> => {
      const running = inSequence(statements, (statement) => outcomeOf(change, statement, this.#context), isLast)

      return andThen(running, (outcomes) => {
        const last = outcomes.at(-1)
        if (last?.type === 'failure') runs.set(last, outcomes)
        unlessFatal(last)
        return outcomes
      })
    }

    try {
      return await this.#open.perform(step)
    } catch (error) {
      // If one of these statements has ended the transaction, the batch's error must say which.
      const outcomes = error instanceof SqlError ? runs.get(error.failure) : undefined
      if (outcomes === undefined) throw error
      return outcomes
    }
  }
}
