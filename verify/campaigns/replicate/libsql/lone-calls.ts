/**
 * The programs that make one call outside a transaction.
 *
 * @module
 */
import { isInstance, present } from 'synod/internal/core'
import { writtenAnswerMax } from 'synod/internal/machine'
import { expectError, recordCall, type Attempt, type Caller, type Program } from './caller.ts'
import type { Call, Outcome } from './history.ts'
import { append, failWithState, observationInMessage, observationsOf, rebuild, selectState } from './ledger.ts'
import { appendAtOnce, failAfterOwnEntry, incrementCounter, selectOwnEntry } from './ledger.ts'
import { fillBulk, selectEntries, type BulkChange, type Entry, type FinalState } from './ledger.ts'

/** A read has its own entrance, because its record says which writes it must see. */
export async function recordRead(
  caller: Caller,
  label: Pick<Call, 'id' | 'follows' | 'precedes' | 'isUnobstructed'>,
): Promise<Call> {
  return recordCall(caller, { ...label, kind: 'read', isLocal: caller.readsLocally }, async ({ before }) => {
    before.push(...observationsOf(await caller.client.execute(selectState)))
    return 'confirmed'
  })
}

/** The batch has a write that changes nothing, so that even a client with local reads gets the latest state. */
export async function readFinalState(client: Caller['client']): Promise<FinalState> {
  const results = await client.batch([selectEntries, selectState, 'UPDATE counter SET value = value'], 'write')

  const [ledger = [], summary = []] = results.map((result) => observationsOf(result))
  return { ledger: ledger as Entry[], summary }
}

export async function write({ caller, id, after }: Attempt): Promise<Outcome> {
  const result = await caller.client.execute(append, [id, 'append'])
  after.push(...observationsOf(result))
  return 'committed'
}

export async function batch({ caller, id, before, after }: Attempt): Promise<Outcome> {
  const statements = [selectState, incrementCounter, { sql: append, args: [id, 'increment'] }, selectState]
  const [first, ...later] = await caller.client.batch(statements, 'write')

  before.push(...observationsOf(present(first, 'each statement has a result')))
  after.push(...later.flatMap((result) => observationsOf(result)))
  return 'committed'
}

/** Like `write`, but the leader may run it for another member. */
export async function shortWrite({ caller, id, after }: Attempt): Promise<Outcome> {
  const result = await caller.client.execute(appendAtOnce, [id, 'append'])
  after.push(...observationsOf(result))
  return 'committed'
}

export async function shortBatch({ caller, id, after }: Attempt): Promise<Outcome> {
  const statements = [incrementCounter, { sql: appendAtOnce, args: [id, 'increment'] }, selectOwnEntry]
  const results = await caller.client.batch(statements, 'write')

  after.push(...results.flatMap((result) => observationsOf(result)))
  return 'committed'
}

/** Its result is about as long as a snapshot keeps. If it is longer, the leader must return the write to its member. */
export async function writeWithLongResult({ caller, id, after }: Attempt): Promise<Outcome> {
  const filler = 'x'.repeat(writtenAnswerMax / 2 + caller.choose(writtenAnswerMax))
  const statements = [
    { sql: appendAtOnce, args: [id, 'append'] },
    { sql: 'SELECT ?', args: [filler] },
  ]
  const [entry, echo] = await caller.client.batch(statements, 'write')

  if (echo?.rows[0]?.[0] !== filler) throw new Error('a long result has changed on its way')
  after.push(...observationsOf(present(entry, 'each statement has a result')))
  return 'committed'
}

export async function migrate({ caller, id, after }: Attempt): Promise<Outcome> {
  const results = await caller.client.migrate([...rebuild, { sql: append, args: [id, 'rebuild'] }, selectState])
  after.push(...results.flatMap((result) => observationsOf(result)))
  return 'committed'
}

/** Replaces the rows of the bulk table, or removes them. The latter also shrinks the file. */
export function changeBulk(change: BulkChange): Program {
  return async ({ caller, id, before, after }) => {
    const shrink = ['PRAGMA incremental_vacuum']
    const changes = ['DELETE FROM bulk', ...(change === 'fill' ? [{ sql: fillBulk, args: [id] }] : shrink)]
    const statements = [selectState, ...changes, { sql: append, args: [id, change] }, selectState]
    const results = await caller.client.batch(statements, 'write')

    before.push(...observationsOf(present(results[0], 'each statement has a result')))
    after.push(...results.slice(-2).flatMap((result) => observationsOf(result)))
    return 'committed'
  }
}

export async function failingWrite({ caller, before }: Attempt): Promise<Outcome> {
  return confirmError(caller.client.execute(failWithState), before)
}

/** The error must undo the write that precedes it. */
export async function failingBatch({ caller, before }: Attempt): Promise<Outcome> {
  return confirmError(caller.client.batch([incrementCounter, failWithState], 'write'), before)
}

/** If it is forwarded, the leader must undo it, and return it to its member. */
export async function failingShortBatch({ caller, id, before }: Attempt): Promise<Outcome> {
  const statements = [{ sql: appendAtOnce, args: [id, 'discard'] }, failAfterOwnEntry]
  return confirmError(caller.client.batch(statements, 'write'), before)
}

/** The client cannot return this batch's integer as a number. That must undo its write, whichever member has run it. */
export async function batchWithUnsafeInteger({ caller, id }: Attempt): Promise<Outcome> {
  const statements = [{ sql: appendAtOnce, args: [id, 'discard'] }, `SELECT ${2n ** 53n + 1n}`]

  try {
    await caller.client.batch(statements, 'write')
  } catch (error) {
    if (isInstance(error, RangeError)) return 'abandoned'
    throw error
  }
  throw new Error('a batch has returned an integer that a number cannot represent')
}

export async function confirmError(
  call: Promise<unknown>,
  before: Attempt['before'],
  code = 'SQLITE_ERROR',
): Promise<Outcome> {
  const message = await expectError(call, code)
  before.push(present(observationInMessage(message), `the error "${message}" names a state`))
  return 'confirmed'
}
