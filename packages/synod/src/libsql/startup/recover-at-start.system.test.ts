import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { column, open } from '../../../test/fixtures/libsql/members.ts'
import { PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { silent } from '../../replicate/options.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import { PageSums } from '../pages/state/page-sums.ts'
import { recoverAtStart } from './recover-at-start.ts'

// Goal: a member that reads its database after a crash responds meanwhile, and can be stopped.

const rowBytes = 4 * 2 ** 20
const table = ['CREATE TABLE t (v)', `INSERT INTO t VALUES (zeroblob(${rowBytes}))`]

/** Returns a directory whose next start must read the whole database. */
async function uncheckedDirectory(): Promise<string> {
  const data = folder()
  const client = open({ data })
  await client.batch(table)
  await client.close()

  rmSync(join(data, `${databaseName}-sums`))
  return data
}

/** Calls `onRead` for each part of a database that is checked. */
function watchReads(onRead: () => void): void {
  const append = Reflect.get(PageSums.prototype, 'append')
  const spy = vi.spyOn(PageSums.prototype, 'append').mockImplementation(function (this: PageSums, images) {
    onRead()
    append.call(this, images)
  })
  onTestFinished(() => spy.mockRestore())
}

test('the event loop runs between any two reads, and the database is read once', async () => {
  const data = await uncheckedDirectory()
  const events: string[] = []
  watchReads(() => {
    events.push('read')
    setImmediate(() => events.push('tick'))
  })

  expect(await column(open({ data }), 'SELECT length(v) FROM t')).toEqual([rowBytes])
  expect(events.join(' ')).toBe('read tick '.repeat(5).trim())
})

test('a client that closes ends the recovery, and the next start works', async () => {
  const data = await uncheckedDirectory()
  const client = open({ data })
  let reads = 0

  await new Promise((resolve) => watchReads(() => resolve(++reads)))
  await client.close()

  expect(reads).toBe(1)
  expect(await column(open({ data }), 'SELECT length(v) FROM t')).toEqual([rowBytes])
})

test('a slow recovery logs its progress, but not at each step', async () => {
  const data = await uncheckedDirectory()
  const info = vi.fn<(...line: unknown[]) => void>()
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => clock.mockRestore())
  watchReads(() => (now += 4000))

  await recoverAtStart(data, { log: { ...silent, info } })

  const message = 'recovering the database'
  expect(info.mock.calls).toEqual([1, 4].map((readMiB) => [message, { readMiB, totalMiB: 4 }]))
})

test('a recovery that is stopped at any step leaves files from which the next one gets the synced state', async () => {
  const member = new PageMember()
  member.apply(member.propose(table))
  await member.sync()
  member.apply(member.propose("UPDATE t SET v = printf('%.*c', length(v), 'x')"))
  await member.tryCheckpoint()
  member.crash()
  expect(readFileSync(member.path).includes('xxxxxxxx')).toBe(true)

  for (let steps = 1, isComplete = false; !isComplete; steps++) {
    const stop = new AbortController()
    let left = steps
    const count = (): void => void (--left === 0 ? stop.abort() : setImmediate(count))
    setImmediate(count)

    const [outcome] = await Promise.allSettled([recoverAtStart(member.directory, { log: silent, signal: stop.signal })])
    isComplete = outcome.status === 'fulfilled'
    if (outcome.status === 'rejected') expect(outcome.reason).toBe(stop.signal.reason)
  }

  member.start()
  expect(member.value(`SELECT v = zeroblob(${rowBytes}) FROM t`)).toBe(1n)
})
