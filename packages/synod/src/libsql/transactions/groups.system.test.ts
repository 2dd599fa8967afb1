import { expect, onTestFinished, test, vi } from 'vitest'
import { LibsqlClient } from '../client/client.ts'
import { readConfig } from '../startup/config.ts'
import type { SqlChange, SqlState } from '../sql/contract.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { silent } from '../../replicate/options.ts'
import { replicaOf } from '../../replicate/replicated.ts'
import { startReplicated } from '../../replicate/start.ts'
import { Transactions } from './transactions.ts'

// Goal: a group waits for its member's tick. Method: a real member, because a simulated one has its
// tick at the end of each event, and so before any microtask.

test('remote writes that arrive in separate callbacks of one tick share a run', async () => {
  const { member, reads, transactionTimeLimits: timeLimits } = readConfig({ data: folder(), log: silent })
  const replicated = await startReplicated(member)
  onTestFinished(() => replicated.close())
  const { remote } = new Transactions<SqlState, SqlChange>(replicated, { timeLimits, reads })
  const execute = async (sql: string) => new LibsqlClient(remote, { close: async () => undefined }).execute(sql)
  await execute('CREATE TABLE t (v)')
  await execute('INSERT INTO t VALUES (0)')

  // A write joins no group that is much older, and a busy machine may pause this process.
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
  let runs = 0
  replicaOf(replicated).signals.concluded.on(() => runs++)
  const insertInCallback = async () =>
    new Promise((resolve) => setImmediate(() => resolve(execute('INSERT INTO t VALUES (1)'))))

  const inserts = [insertInCallback(), insertInCallback()]
  setImmediate(() => now.mockRestore())
  await Promise.all(inserts)

  expect(runs).toBe(1)
})
