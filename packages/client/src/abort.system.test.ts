import { createServer } from 'node:http'
import { createServer as createSocketServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import { leaseResponse, listenOnFreePort, startScriptedServer } from '../test/fixtures/client/scripted-server.ts'
import { Rejected } from './api/index.ts'

// A call ends as soon as its signal is aborted, even if no server responds. Its error is `Unknown` if it may have had
// an effect, and `Rejected` if it certainly had none. Iterators end without an error.

test('a watch that is aborted while no member responds ends without an error', async () => {
  // Find a port on which nothing listens.
  const gone = createServer()
  const url = await listenOnFreePort(gone)
  await new Promise((resolve) => gone.close(resolve))
  const stop = new AbortController()
  const kv = connectForTest(url)

  // Without the abort, the watch fails.
  await expect(kv.watch('a').next()).rejects.toBeInstanceOf(Rejected)

  const next = kv.watch('a', { signal: stop.signal }).next()
  stop.abort()
  expect(await next).toEqual({ done: true, value: undefined })
})

/** A timeout that no test reaches. */
const endless = 600_000

test('pitfall G2: an abort ends every call immediately, and a call that was not sent is rejected', async () => {
  // It accepts connections but never responds.
  const silentServer = createSocketServer()
  const url = await listenOnFreePort(silentServer)
  onTestFinished(() => void silentServer.close())
  const kv = connectForTest(url, { timeout: endless })

  const stop = new AbortController()
  const { signal } = stop
  const rejected = [
    kv.get('a', { signal }),
    kv.put('a', '1', { signal }),
    kv.delete('a', { signal }),
    kv.transaction({ do: [{ get: 'a' }] }, { signal }),
    kv.transaction({ do: [{ delete: 'a' }] }, { signal }),
    kv.lease(9, { signal }),
  ]
  const lockCalls = [kv.lock('a', { signal }), kv.campaign('a', '1', { signal })]
  const iterations = [kv.watch('a', { signal }).next(), kv.leaders('a', signal).next()]
  const enough = new Error('enough')
  const outcomes = Promise.allSettled([...rejected, ...lockCalls, ...iterations])

  // Wait until the calls are searching for a member.
  await new Promise(setImmediate)
  stop.abort(enough)

  const ended = { status: 'fulfilled', value: { done: true, value: undefined } }
  const expected = [
    ...rejected.map(() => ({ reason: { name: 'Rejected', cause: enough } })),
    ...lockCalls.map(() => ({ reason: enough })),
    ...iterations.map(() => ended),
  ]
  expect(await outcomes).toMatchObject(expected)
})

test('pitfall G2: an aborted write that was sent is unknown, and a waiting lock call ends immediately', async () => {
  let received = 0
  let onReceived = (): void => undefined
  const silence = (): void => {
    received++
    onReceived()
  }
  const url = await startScriptedServer({
    'KV/Put': silence,
    'KV/DeleteRange': silence,
    'KV/Txn': silence,
    'KV/Range': silence,
    // The lock call gets its lease, so that it goes on to its transaction. The lease's revocation gets no response
    // either, but is not counted.
    'Lease/LeaseGrant': (call) => call.respond(leaseResponse({ id: 1, ttl: 60 })),
    'Lease/LeaseRevoke': () => undefined,
  })

  const kv = connectForTest(url, { timeout: endless })
  const stop = new AbortController()
  const { signal } = stop
  const writes = [
    kv.put('a', '1', { signal }),
    kv.delete('a', { signal }),
    kv.transaction({ do: [{ delete: 'a' }] }, { signal }),
  ]
  const read = kv.get('a', { signal })
  const lock = kv.lock('a', { signal })
  const nextLeader = kv.leaders('a', signal).next()
  const calls = [...writes, read, lock, nextLeader]

  const settled = Promise.allSettled(calls)
  // Wait until the server has the request of each call.
  await new Promise<void>((resolve) => {
    onReceived = () => {
      if (received === calls.length) resolve()
    }
  })

  const enough = new Error('enough')
  stop.abort(enough)
  await settled

  // The writes may have been applied. The read had no effect, so it counts as rejected.
  for (const write of writes) await expect(write).rejects.toMatchObject({ name: 'Unknown', cause: enough })
  await expect(read).rejects.toMatchObject({ name: 'Rejected', cause: enough })
  await expect(lock).rejects.toEqual(enough)
  expect(await nextLeader).toEqual({ done: true, value: undefined })
})
