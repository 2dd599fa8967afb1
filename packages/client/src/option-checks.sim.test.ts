import { expect, test } from 'vitest'
import { simulateCluster } from '../../server/src/api/testing.ts'
import type { Client } from './client.ts'
import { connect } from './connect.ts'

// Goal: a wrong option causes an error that says what to do.

/** Options as a JavaScript caller may pass them. */
const untyped = (options: unknown): never => options as never
const useSignal = 'for a time limit, pass `signal: AbortSignal.timeout(ms)`'

/** A closed client checks its arguments, and never opens a connection. */
function closed(): Client {
  const client = connect('m1:2379')
  client.close()
  return client
}

test.each<{ call: (client: Client) => Promise<unknown>; error: string }>([
  {
    call: (c) => c.tryLock('a', untyped({ timeout: 5 })),
    error: `client.tryLock has no option \`timeout\`: ${useSignal}`,
  },
  { call: (c) => c.tryLock('a', untyped(500)), error: 'client.tryLock: the options must be an object, but got 500' },
  { call: (c) => c.count('a', untyped({ limit: 1 })), error: 'client.count has no option `limit`' },
  {
    call: (c) => c.pages('a', untyped({ limit: 1 })).next(),
    error: 'client.pages has no option `limit`: expected size,',
  },
  { call: (c) => c.mirror('a', untyped({ onchange: () => undefined })), error: 'did you mean `onChange`?' },
  { call: (c) => c.register('a', 'b', untyped({ lease: 1n })), error: 'client.register has no option `lease`' },
  {
    call: (c) => c.lead('a', 'b', () => undefined, untyped({ timeout: 5 })),
    error: 'client.lead has no option `timeout`',
  },
  { call: (c) => c.leaders('a', untyped({ vacancy: true })).next(), error: 'did you mean `vacancies`?' },
  {
    call: (c) => c.lock('a', untyped({ retry: 'no' })),
    error: 'client.lock: `retry` must be true or false, but got "no"',
  },
  { call: (c) => c.get('a', untyped({ signal: 500 })), error: 'client.get: `signal` must be an AbortSignal' },
  { call: (c) => c.lease(untyped('5')), error: 'client.lease: `ttl` must be a number greater than 0, but got "5"' },
  { call: (c) => c.list(untyped({ prefx: 'a' })), error: 'a range has no option `prefx`: did you mean `prefix`?' },
  { call: (c) => c.delete(untyped({ from: 'a', end: 'b' })), error: 'a range with `from` has no option `end`' },
  { call: (c) => c.delete(untyped({ to: 'a' })), error: 'a range needs `prefix` or `from`' },
  { call: (c) => c.list(untyped(['a', 'b'])), error: '{ prefix } or { from, to }, but got ["a", "b"]' },
  { call: (c) => c.put('a', '1', untyped({ ttl: 5 })), error: 'client.put has no option `ttl`: expected lease,' },
  { call: (c) => c.put('a', '1', untyped({ prevKv: true })), error: 'client.put has no option `prevKv`' },
  { call: (c) => c.lock('a', untyped({ timeout: 5 })), error: `client.lock has no option \`timeout\`: ${useSignal}` },
  { call: (c) => c.get('a', untyped({ serialisable: true })), error: 'did you mean `serializable`?' },
  { call: (c) => c.list(untyped({ prefix: 'a', limit: 1 })), error: 'a range with `prefix` has no option `limit`' },
  {
    call: (c) => c.transaction({ if: [untyped({ key: 'a', value: '1', version: 7 })] }),
    error: 'a condition on `value` has no option `version`',
  },
  {
    call: (c) => c.transaction({ do: [untyped({ put: 'b', value: '2', leese: 1n })] }),
    error: 'a `put` operation has no option `leese`',
  },
])('a call is refused: $error', async ({ call, error }) => {
  await expect(async () => call(closed())).rejects.toThrow(error)
})

test.each([
  { options: { timout: 5 }, error: 'connect has no option `timout`: did you mean `timeout`?' },
  { options: { tls: { cacert: '' } }, error: "connect's `tls` has no option `cacert`" },
  { options: { user: { username: 'ada' } }, error: "connect's `user` has no option `username`" },
])('a connection is refused: $error', ({ options, error }) => {
  expect(() => connect('m1:2379', untyped(options))).toThrow(error)
})

test("the client's timeout does not limit the wait for a lock, but a signal does", async () => {
  await simulateCluster({ members: 1, seeds: 1, faults: [] }, async (world) => {
    await world.connect().lock('job')

    const start = performance.now()
    const waiting = world.connect({ timeout: 1000 }).lock('job', { signal: AbortSignal.timeout(5000) })

    await expect(waiting).rejects.toMatchObject({ name: 'TimeoutError' })
    expect(performance.now() - start).toBeGreaterThanOrEqual(5000)
  })
})

test("the text 'false' turns an option off", async () => {
  await simulateCluster({ members: 1, seeds: 1, faults: [] }, async (world) => {
    const client = world.connect()

    await client.put('a', '1')
    await client.transaction({ if: [untyped({ key: 'a', exists: 'false' })], do: [{ put: 'a', value: '2' }] })

    expect((await client.get('a'))?.value).toBe('1')
    await expect(client.get('a', untyped({ serializable: 'maybe' }))).rejects.toThrow('must be true or false')
  })
})
