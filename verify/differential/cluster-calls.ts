/**
 * Sends a scenario's calls through an embedded client of `synod/libsql`.
 *
 * @module
 */
import { present } from '../../packages/synod/src/core/index.ts'
import { LibsqlBatchError, LibsqlError } from '../../packages/synod/src/api/libsql.ts'
import type { Client, InStatement, ResultSet, Transaction } from '../../packages/synod/src/api/libsql.ts'
import type { Caller } from './caller.ts'
import { describeBatchFailure, describeFailure, describeResult, success } from './outcome.ts'
import type { Failure, Outcomes } from './outcome.ts'
import { scriptOf, type Burst, type Call, type Statement, type TransactionCall } from './scenario.ts'

export function embeddedCaller(client: Client): Caller {
  return {
    sendBurst: (burst) => sendBurst(burst, client),
    beginReport: async (call) => {
      const transaction = await client.transaction('read')
      return () => sendTransaction(call, transaction)
    },
  }
}

/** Returns the outcomes of each call. The only thing that it awaits before the end is a transaction's object. */
async function sendBurst({ reconnects, calls }: Burst, client: Client): Promise<Outcomes[]> {
  if (reconnects) client.reconnect()

  const pending: Promise<Outcomes>[] = []
  for (const call of calls) {
    if (call.type === 'transaction' && call.mode !== 'sql')
      pending.push(sendTransaction(call, await client.transaction(call.mode)))
    else pending.push(sendCall(call, client))
  }
  return Promise.all(pending)
}

function sendTransaction({ statements, ending }: TransactionCall, transaction: Transaction): Promise<Outcomes> {
  const pending = statements.map((statement) => execute(statement, transaction))
  return Promise.all([...pending, outcomeOf(transaction[ending]())])
}

async function sendCall(call: Call, client: Client): Promise<Outcomes> {
  const { statements } = call

  switch (call.type) {
    case 'execute':
      return Promise.all(statements.map((statement) => execute(statement, client)))
    case 'batch':
    case 'migrate':
      return outcomesOfBatch(statements, client[call.type](statements.map(inStatementOf)))
    case 'executeMultiple':
      return [await outcomeOf(client.executeMultiple(scriptOf(statements)))]
    case 'transaction': {
      const all = [{ sql: 'BEGIN' }, ...statements, { sql: call.ending }]
      const [begun, ...outcomes] = await Promise.all(all.map((statement) => execute(statement, client)))
      return begun === success ? outcomes : [`BEGIN ${begun}`]
    }
  }
}

function execute(statement: Statement, target: Client | Transaction): Promise<string> {
  return target.execute(inStatementOf(statement)).then(
    (result) => describeResult(statement, result),
    (error: unknown) => describeFailure(failureOf(error), statement),
  )
}

async function outcomesOfBatch(statements: readonly Statement[], batch: Promise<ResultSet[]>): Promise<Outcomes> {
  try {
    const results = await batch
    return results.map((result, index) => describeResult(present(statements[index], 'a result is asked for'), result))
  } catch (error) {
    const index = error instanceof LibsqlBatchError ? error.statementIndex : undefined
    return [describeBatchFailure(failureOf(error), index)]
  }
}

function outcomeOf(call: Promise<void>): Promise<string> {
  return call.then(
    () => success,
    (error: unknown) => describeFailure(failureOf(error)),
  )
}

function inStatementOf({ sql, args = [] }: Statement): InStatement {
  return { sql, args: [...args] }
}

/** The error's cause has SQLite's message, without the code's name and Synod's advice. */
function failureOf(error: unknown): Failure {
  if (!(error instanceof LibsqlError)) return { code: undefined, message: String(error) }

  const { message } = error.cause instanceof Error ? error.cause : error
  return { code: error.rawCode, message }
}
