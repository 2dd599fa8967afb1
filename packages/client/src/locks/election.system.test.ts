import { afterAll, beforeAll, expect, test } from 'vitest'
import { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { connect } from '../api/index.ts'
import type { Client, Lock } from '../api/index.ts'

// An election is a lock with a value. `campaign` acquires it, `leaders` yields the value of each holder, and `lead`
// holds it while a function runs. The tests share one member.

/** A member that grants leases as short as a second. */
const node = new OneNode({ heartbeatInterval: 50, electionTimeout: 500 })
let kv: Client
beforeAll(async () => {
  await node.start()
  kv = connect(node.url)
})
afterAll(async () => {
  kv.close()
  await node.stop()
})

test('observers see each elected leader', async () => {
  const firstLeader = await kv.campaign('E', 'one')
  const leaders = kv.leaders('E')

  expect((await leaders.next()).value).toBe('one')

  const secondLeader = kv.campaign('E', 'two')
  await firstLeader.release()
  expect((await leaders.next()).value).toBe('two')

  await (await secondLeader).release()
  await leaders.return()
})

test('observers that ask for vacancies see them, and others see only leaders', async () => {
  const stop = new AbortController()
  const withVacancies = kv.leaders('V', { vacancies: true })
  const leadersOnly = kv.leaders('V', stop.signal)

  // Nobody leads yet. One observer reports that as undefined, while the other waits for the first leader.
  const firstLeader = leadersOnly.next()
  expect(await withVacancies.next()).toEqual({ done: false, value: undefined })

  const leader = await kv.campaign('V', 'one')
  expect((await withVacancies.next()).value).toBe('one')
  expect((await firstLeader).value).toBe('one')

  await leader.release()
  const secondLeader = leadersOnly.next()
  expect(await withVacancies.next()).toEqual({ done: false, value: undefined })

  // An empty value is a leader too, not a vacancy.
  await using _ = await kv.campaign('V', '')
  expect((await withVacancies.next()).value).toBe('')
  expect((await secondLeader).value).toBe('')

  stop.abort()
  expect(await leadersOnly.next()).toMatchObject({ done: true })
  await withVacancies.return()
})

test('a leader resigns when its work returns', async () => {
  const seen: (string | undefined)[] = []

  await kv.lead('R', 'me', async ({ key }) => seen.push((await kv.get(key))?.value))

  expect(seen).toEqual(['me'])
  expect(await kv.count({ prefix: 'R/' })).toBe(0)
})

test('a leader resigns when its work fails', async () => {
  await expect(kv.lead('R', 'me', () => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug')

  expect(await kv.count({ prefix: 'R/' })).toBe(0)
})

test('a leader that is stopped keeps its key until its work has ended, and does not hide other errors', async () => {
  const stop = new AbortController()
  // The work stops its own leadership, and then fails with an error that reports what it sees.
  const work = async ({ key, signal }: Lock): Promise<void> => {
    stop.abort()
    throw new Error(`aborted: ${signal.aborted}, keys: ${await kv.count(key)}`)
  }

  await expect(kv.lead('S', 'me', work, { signal: stop.signal })).rejects.toThrow('aborted: true, keys: 1')
  expect(await kv.count({ prefix: 'S/' })).toBe(0)
})
