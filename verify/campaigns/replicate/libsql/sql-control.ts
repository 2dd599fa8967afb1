/**
 * The activities that begin and end their transactions with SQL, as migrators and some ORMs do.
 *
 * @module
 */
import { isError, present } from 'synod/internal/core'
import { chooseFrom, expectError, recordCall, type Caller, type Program, type WholeClient } from './caller.ts'
import type { Outcome } from './history.ts'
import { append, appendInScript, failWithState, incrementCounter, observationsOf, selectState } from './ledger.ts'
import { confirmError, write } from './lone-calls.ts'
import { increment, incrementAfterDetours, rollBack, writeBlindly, type Statements } from './transactions.ts'

/** A caller that has its client to itself. */
export interface SoleCaller extends Caller {
  readonly client: WholeClient
}

/** The ways to begin a transaction that writes, each with the statement that commits it. */
const brackets = [
  { begin: 'BEGIN', commit: 'COMMIT' },
  { begin: 'BEGIN IMMEDIATE', commit: 'END' },
  { begin: 'SAVEPOINT whole', commit: 'RELEASE whole' },
]

/** Sends one transaction as a script. It commits, fails, rolls back, or does not end. */
export async function sendScript(caller: SoleCaller, id: string): Promise<void> {
  const { begin, commit } = chooseFrom(caller, brackets)
  const send = async (...statements: string[]): Promise<void> =>
    caller.client.executeMultiple([begin, incrementCounter, ...statements].join('; '))

  const commits: Program = async () => send(appendInScript(id, 'increment'), commit).then(() => 'committed')
  const fails: Program = async ({ before }) => confirmError(send(failWithState, commit), before)
  const rollsBack: Program = async () => send(appendInScript(id, 'discard'), 'ROLLBACK').then(() => 'abandoned')
  const doesNotEnd: Program = async () =>
    expectError(send(appendInScript(id, 'discard')), 'SQLITE_MISUSE').then(() => 'abandoned')

  const program = chooseFrom(caller, [commits, commits, commits, fails, rollsBack, doesNotEnd])
  await recordCall(caller, { id, kind: 'script' }, program)
}

/** If only the second transaction is rejected, the error must say that the first remains. A write follows at once. */
export async function sendTwoTransactions(caller: SoleCaller, id: string): Promise<void> {
  const secondId = `${id} second part`
  const second = ['BEGIN', incrementCounter, appendInScript(secondId, 'increment'), 'COMMIT']
  let sending: Promise<void> | undefined

  const partWith = (outcomeIfInterrupted: Outcome): Program => {
    return async () => {
      sending ??= caller.client.executeMultiple([appendInScript(id, 'append'), ...second].join('; '))
      try {
        await sending
        return 'committed'
      } catch (error) {
        if (isError(error) && Reflect.get(error, 'code') === 'SQLITE_INTERRUPT') return outcomeIfInterrupted
        throw error
      }
    }
  }

  await Promise.all([
    recordCall(caller, { id, kind: 'script' }, partWith('committed')),
    recordCall(caller, { id: secondId, kind: 'rest of a script', follows: id }, partWith('rejected')),
    recordCall(caller, { id: `${id} later write`, kind: 'write', follows: secondId }, write),
  ])
}

/** Runs an interactive transaction with nothing but `execute`. */
export async function beginAsSql(caller: SoleCaller, id: string): Promise<void> {
  const { client } = caller
  const { begin, commit } = chooseFrom(caller, brackets)
  const body = chooseFrom(caller, [increment, increment, incrementAfterDetours, writeBlindly, rollBack])
  let isOpen = false

  const end = async (sql: string): Promise<void> => {
    isOpen = false
    await client.execute(sql)
  }
  const statements: Statements = {
    execute: async (statement) => client.execute(statement),
    commit: async () => end(commit),
    rollback: async () => end('ROLLBACK'),
  }

  await recordCall(caller, { id, kind: 'SQL transaction' }, async (attempt) => {
    await client.execute(begin)
    isOpen = true

    try {
      return await body(statements, attempt)
    } finally {
      // A transaction that was aborted lasts until SQL ends it.
      if (isOpen) await end('ROLLBACK')
    }
  })
}

/** Sends all statements at once. If the BEGIN fails, the others must not run outside a transaction. */
export async function beginWithoutWaiting(caller: SoleCaller, id: string): Promise<void> {
  const { begin, commit } = chooseFrom(caller, brackets)
  const statements = [begin, selectState, incrementCounter, { sql: append, args: [id, 'increment'] }, commit]

  await recordCall(caller, { id, kind: 'SQL transaction' }, async ({ before, after }) => {
    const calls = statements.map(async (statement) => caller.client.execute(statement))
    await Promise.allSettled(calls)

    // Only the last statement says what has become of the transaction.
    await calls.at(-1)
    const [, state, , entry] = await Promise.all(calls)
    before.push(...observationsOf(present(state, 'each statement has a result')))
    after.push(...observationsOf(present(entry, 'each statement has a result')))
    return 'committed'
  })
}
