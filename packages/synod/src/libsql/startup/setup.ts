/**
 * Runs a client's `setup`, and decides whether it may run again after another member has interrupted it.
 *
 * @module
 */
import { andThen, type Eventual } from '../../platform/eventual.ts'
import { Unknown, type Logger } from '../../core/index.ts'
import type { WriteTransaction } from '../transactions/transaction-source.ts'
import type { Transactions } from '../transactions/transactions.ts'
import { loggableMessageOf } from '../../runtime/loggable-errors.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlChange, SqlContext, SqlState } from '../sql/contract.ts'
import { connectionSettings, isReadOnly, parsePragma, verbOf } from '../../sqlite/statements/statement-kind.ts'
import { scanTokens } from '../../sqlite/statements/sql-tokens.ts'
import type { SqlSource } from '../sql/source.ts'

interface SetupParts {
  readonly transactions: Pick<Transactions<SqlState, SqlChange>, 'exclusively'>
  /** How long each run may take, in milliseconds. */
  readonly timeLimit: number
  readonly log: Logger
}

const interruptedMessage =
  'it lost the write lock after it had committed a change, and another member has written since. Its later writes ' +
  'were not applied. This member was probably paused or cut off: start it again'

/** Resolves once a run of `setup` has completed. Each run makes its calls through the source that it is given. */
export async function runSetup(
  { transactions, timeLimit, log }: SetupParts,
  setup: (source: SqlSource) => Promise<unknown>,
): Promise<void> {
  for (;;) {
    const watch = new CommitWatch()
    const outcome = await transactions.exclusively(timeLimit, (source) => setup(watch.observe(source)))
    if (outcome.type === 'completed') return

    // Only the migrator knows whether the steps that it has committed may be repeated.
    await watch.settled()
    if (watch.mayHaveChangedData) throw new Error(interruptedMessage, { cause: outcome.error })

    const fields = { reason: loggableMessageOf(outcome.error) }
    log.warn('running `setup` again, because it lost the write lock before it had committed anything', fields)
  }
}

/** What is known of one transaction. */
interface Effect {
  hasChanges: boolean
}

/** Finds out whether any call of a source has committed a change, or may have. */
class CommitWatch {
  mayHaveChangedData = false
  private readonly pendingCommits = new Set<Promise<unknown>>()

  observe(source: SqlSource): SqlSource {
    return {
      read: (select) => source.read(select),
      write: (work) => {
        const effect = { hasChanges: false }
        const commit = source.write((change) => work(this.observeChange(change, effect)))
        return this.observeCommit(commit, effect)
      },
      begin: async (origin) => this.observeTransaction(await source.begin(origin)),
    }
  }

  /** Waits for the commits that the program has not awaited. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.pendingCommits)
  }

  private observeTransaction(transaction: WriteTransaction<SqlChange>): WriteTransaction<SqlChange> {
    const effect = { hasChanges: false }

    return {
      get isOpen() {
        return transaction.isOpen
      },
      perform: (step) => transaction.perform((change) => step(this.observeChange(change, effect))),
      commit: () => this.observeCommit(transaction.commit(), effect),
      rollback: () => transaction.rollback(),
      abandon: () => transaction.abandon(),
      whenAborted: (listener) => transaction.whenAborted(listener),
    }
  }

  private async observeCommit<Result>(commit: Promise<Result>, effect: Effect): Promise<Result> {
    this.pendingCommits.add(commit)

    try {
      const result = await commit
      this.mayHaveChangedData ||= effect.hasChanges
      return result
    } catch (error) {
      if (error instanceof Unknown) this.mayHaveChangedData ||= effect.hasChanges
      throw error
    } finally {
      this.pendingCommits.delete(commit)
    }
  }

  private observeChange(change: SqlChange, effect: Effect): SqlChange {
    if (this.mayHaveChangedData || effect.hasChanges) return change

    const execute: SqlChange['execute'] = (sql, values, context) => {
      if (effect.hasChanges || !mayChangeData(sql)) return change.execute(sql, values, context)

      const verb = verbOf(scanTokens(sql))
      effect.hasChanges = verb !== 'CREATE' && verb !== 'DROP'
      if (effect.hasChanges) return change.execute(sql, values, context)

      // Most migrators begin with a CREATE TABLE IF NOT EXISTS for their journal, which changes nothing.
      return andThen(countDefinitions(change, context), (before) =>
        andThen(change.execute(sql, values, context), (outcome) =>
          andThen(countDefinitions(change, context), (after) => {
            effect.hasChanges = before === undefined || before !== after
            return outcome
          }),
        ),
      )
    }
    return { execute, finish: () => change.finish() }
  }
}

/** A setting of the connection does not outlast its run of `setup`. */
function mayChangeData(sql: string): boolean {
  if (isReadOnly(sql)) return false
  return verbOf(scanTokens(sql)) !== 'PRAGMA' || !connectionSettings.has(parsePragma(scanTokens(sql)).name)
}

/** Returns undefined if the transaction has failed. */
function countDefinitions(change: SqlChange, context: SqlContext | undefined): Eventual<SqlValue | undefined> {
  const counting = change.execute('SELECT count(*) FROM sqlite_master', [], context)
  return andThen(counting, (outcome) => (outcome.type === 'result' ? outcome.rows[0]?.[0] : undefined))
}
