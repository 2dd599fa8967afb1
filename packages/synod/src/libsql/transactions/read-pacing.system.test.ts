import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { readConfig } from '../startup/config.ts'
import type { SqlChange, SqlState } from '../sql/contract.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { silent } from '../../replicate/options.ts'
import { startReplicated } from '../../replicate/start.ts'
import { Transactions } from './transactions.ts'

// Goal: the next step of a transaction does not wait for all the reads of remote callers.
// Method: a real member, because a simulated one has its tick before any microtask. A callback of the event loop
// stands for a request that arrives while the first read runs.

const readCount = 100

test('a request that arrives among many reads waits for only a few, if a transaction is open', async () => {
  const { member, reads, transactionTimeLimits: timeLimits } = readConfig({ data: folder(), log: silent })
  const replicated = await startReplicated(member)
  onTestFinished(() => replicated.close())
  const { remote } = new Transactions<SqlState, SqlChange>(replicated, { timeLimits, reads })

  const readsBeforeRequest = async (): Promise<number | undefined> => {
    let count = 0
    let request: Promise<number> | undefined
    const read = (): void => {
      count++
      request ??= setImmediate().then(() => count)
    }

    await Promise.all(Array.from({ length: readCount }, async () => remote.read(read)))
    return request
  }

  const transaction = await remote.begin(new Error('began here'))
  const withTransaction = await readsBeforeRequest()
  await transaction.commit()
  const withoutTransaction = await readsBeforeRequest()

  expect(withTransaction).toBeLessThanOrEqual(8)
  expect(withoutTransaction).toBe(readCount)
})
