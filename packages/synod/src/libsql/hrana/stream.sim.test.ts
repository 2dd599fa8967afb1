import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { insert, namesOn, taking, withClients } from '../../../test/fixtures/libsql/simulated-clients.ts'
import { SqlSession } from '../sql/session.ts'
import { statementWithoutValues } from '../client/statement.ts'
import { firstBaton } from './baton.ts'
import { limitsFor } from './limits.ts'
import { Quota } from './quota.ts'
import { Stream } from './stream.ts'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

test('one ROLLBACK ends a transaction that was aborted during the SAVEPOINT that has begun it', async () => {
  await withClients({}, async ({ on, transactionsOf }) => {
    const quota = new Quota(limitsFor(2 ** 30))
    const stream = new Stream(transactionsOf('a').remote, new SqlSession(), quota, firstBaton, false)
    const run = async (sql: string): Promise<unknown> => stream.execute(statementWithoutValues(sql))

    // With this, even the SAVEPOINT runs on a thread, where it can take long.
    await run('CREATE TEMP TABLE notes (text)')

    await expect(run(taking(6000, 'SAVEPOINT first'))).rejects.toThrow('open for more than 5000 ms')
    await expect(run(insert('inside'))).rejects.toThrow('open for more than 5000 ms')
    await run('ROLLBACK')

    expect(stream.isInTransaction).toBe(false)
    await run(insert('afterward'))
    expect(await namesOn(on('a'))).toEqual(['afterward'])
  })
})

test('a transaction that has reached its time limit leaves its room to the next, and frees its statements', async () => {
  const quota = new Quota({ ...limitsFor(2 ** 30), transactionBytes: 15_000 })
  const imports: { stream: Stream; values: WeakRef<object> }[] = []

  await withClients({}, async ({ replicas, transactionsOf }) => {
    const importAndDie = async (): Promise<void> => {
      const stream = new Stream(transactionsOf('a').remote, new SqlSession(), quota, firstBaton, false)
      const values = ['a'.repeat(10_000)]
      imports.push({ stream, values: new WeakRef(values) })

      await stream.execute(statementWithoutValues('BEGIN'))
      await stream.execute({ sql: 'INSERT INTO items (name) VALUES (?)', values, control: undefined })
      await replicas.sleep(6000)
    }
    await importAndDie()
    await importAndDie()
  })

  // A weak reference keeps its target until the end of the tick.
  await setImmediate()
  collectGarbage()

  expect(imports[0]?.stream.isInTransaction).toBe(true)
  expect(imports[0]?.values.deref() === undefined).toBe(true)
})
