/**
 * Sends a scenario's calls to the URL, in the messages that `@libsql/client` would send. That opens a stream for each
 * call, so this uses the library below it, and keeps one stream with its settings, counters and temporary objects.
 *
 * @module
 */
import { BatchCond, openHttp, ResponseError, Stmt } from '@libsql/hrana-client'
import type { Batch, BatchStep, RowsResult, Stream } from '@libsql/hrana-client'
import { present } from '../../packages/synod/src/core/index.ts'
import type { Caller } from './caller.ts'
import { describeBatchFailure, describeFailure, describeResult, success } from './outcome.ts'
import type { Failure, Outcomes } from './outcome.ts'
import { scriptOf, type Burst, type Call, type Statement, type TransactionCall } from './scenario.ts'

export class UrlCaller implements Caller {
  private readonly urls: readonly string[]
  private messages = 0
  private stream: Stream

  constructor(urls: readonly string[]) {
    this.urls = urls
    this.stream = this.openStream()
  }

  private openStream(): Stream {
    const stream = openHttp('http://balancer', undefined, (request: Request) => this.balance(request)).openStream()
    stream.intMode = 'bigint'
    return stream
  }

  /** Each message goes to the next member, so a stream's state must travel in its baton, or be reached in its owner. */
  private async balance(request: Request): Promise<Response> {
    const member = this.urls[this.messages++ % this.urls.length]
    const { method, headers } = request
    return fetch(new URL(new URL(request.url).pathname, member), { method, headers, body: await request.text() })
  }

  /** Each call is awaited, because the rest of a message does not run after a transaction in it has failed. */
  async sendBurst({ reconnects, calls }: Burst): Promise<Outcomes[]> {
    if (reconnects) {
      this.stream.closeGracefully()
      this.stream = this.openStream()
    }

    const outcomes: Outcomes[] = []
    for (const call of calls) outcomes.push(await this.send(call))
    return outcomes
  }

  async beginReport(call: TransactionCall): Promise<() => Promise<Outcomes>> {
    await this.begin(call)
    return () => this.finish(call)
  }

  private async send(call: Call): Promise<Outcomes> {
    const { statements } = call

    switch (call.type) {
      case 'execute':
        return Promise.all(statements.map((statement) => this.execute(statement)))
      case 'batch':
      case 'migrate':
        return this.sendBatch(statements, call.type === 'migrate')
      case 'executeMultiple':
        return [await this.sendScript(statements)]
      case 'transaction':
        await this.begin(call)
        return this.finish(call)
    }
  }

  private execute(statement: Statement): Promise<string> {
    return this.stream.query(stmtOf(statement)).then(
      (result) => describeRows(statement, result),
      (error: unknown) => describeFailure(failureOf(error), statement),
    )
  }

  private async begin({ mode }: TransactionCall): Promise<void> {
    await this.stream.run(mode === 'read' ? 'BEGIN TRANSACTION READONLY' : 'BEGIN')
  }

  /** The statements and the ending share one message. */
  private finish({ statements, ending }: TransactionCall): Promise<Outcomes> {
    return Promise.all([...statements, { sql: ending }].map((statement) => this.execute(statement)))
  }

  private async sendScript(statements: readonly Statement[]): Promise<string> {
    const outcome = await this.stream.sequence(scriptOf(statements)).then(
      () => success,
      (error: unknown) => describeFailure(failureOf(error)),
    )

    // Only at the URL does a transaction outlast its script. If there is none, the ROLLBACK may fail.
    if (statements.some(({ sql }) => sql === 'BEGIN')) await this.execute({ sql: 'ROLLBACK' })
    return outcome
  }

  private async sendBatch(statements: readonly Statement[], isMigration: boolean): Promise<Outcomes> {
    const batch = this.stream.batch()
    const before = isMigration ? [batch.step().run('PRAGMA foreign_keys = off')] : []
    const steps = addTransaction(batch, statements)
    const after = isMigration ? [batch.step().run('PRAGMA foreign_keys = on')] : []

    const [settled] = await Promise.all([Promise.allSettled(steps), batch.execute(), ...before, ...after])

    const outcomes: string[] = []
    for (const [step, outcome] of settled.entries()) {
      // The first step is the BEGIN. It may also get the error of the commit.
      const statement = statements[step - 1]
      if (outcome.status === 'rejected') return [describeBatchFailure(failureOf(outcome.reason), statement && step - 1)]
      if (statement !== undefined) outcomes.push(describeRows(statement, present(outcome.value, 'the step has run')))
    }
    return outcomes
  }
}

/** Adds BEGIN, the statements and COMMIT, which each depend on the step before, and then a ROLLBACK for a failure. */
function addTransaction(batch: Batch, statements: readonly Statement[]): Promise<RowsResult | undefined>[] {
  let previous: BatchStep = batch.step()
  const results = [previous.query('BEGIN')]

  for (const statement of [...statements, { sql: 'COMMIT' }]) {
    previous = batch.step().condition(BatchCond.ok(previous))
    results.push(previous.query(stmtOf(statement)))
  }

  const rollback = batch.step().condition(BatchCond.not(BatchCond.ok(previous)))
  return [...results, rollback.query('ROLLBACK')]
}

function stmtOf({ sql, args = [] }: Statement): Stmt {
  return new Stmt(sql).bindIndexes(args)
}

function describeRows(statement: Statement, result: RowsResult): string {
  return describeResult(statement, {
    columns: result.columnNames.map((name) => name ?? ''),
    columnTypes: result.columnDecltypes.map((type) => type ?? ''),
    rows: result.rows,
    rowsAffected: result.affectedRowCount,
    lastInsertRowid: result.lastInsertRowid,
  })
}

function failureOf(error: unknown): Failure {
  return error instanceof ResponseError ? error : { code: undefined, message: String(error) }
}
