import { createServer } from 'node:http'
import { createServer as createSocketServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Rejected as MemberRejected, Unknown as MemberUnknown } from 'synod/internal/core'
import { serve } from 'synod/internal/grpc'
import type { ServeOptions, Unary } from 'synod/internal/grpc'
import { TestAuthority } from '../../server/test/fixtures/certificates.ts'
import { grpcCodes } from '../../server/test/fixtures/grpc-codes.ts'
import { silent } from '../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../server/test/fixtures/started-node.ts'
import { connect, LeaseLost, Rejected, Unknown } from './api/index.ts'
import type { Client, ConnectOptions } from './api/index.ts'

// Goal: the client behaves as documented. Above all, it never confuses "rejected" with "unknown", and never resends a
// write that may have been applied. Method: real services without a cluster, and servers with scripted responses.
//
// A failed call is `Rejected` if it certainly had no effect, and `Unknown` if it may have had one. `startedNode` gives
// a server with the real API, but with a fake replica in place of a cluster. Setting `replica.failure` makes it fail
// calls.

/** Connects a client that is closed when the test ends. */
function client(endpoints: string | readonly string[], options?: ConnectOptions): Client {
  const connected = connect(endpoints, options)
  onTestFinished(() => connected.close())
  return connected
}

/** A client of a member with the keys `a/1`, `a/2` and `b`. `revision` is that of the first put. */
async function withThreeKeys(): Promise<{ kv: Client; revision: number }> {
  const kv = client((await startedNode()).url)
  const { revision } = await kv.put('a/1', 'one')
  await kv.put('a/2', 'two')
  await kv.put('b', new Uint8Array([0xff]))
  return { kv, revision }
}

async function listValues(kv: Client, ...args: Parameters<Client['list']>): Promise<string[]> {
  const { entries } = await kv.list(...args)
  return entries.map(({ value }) => value)
}

test('get returns the entry of a key, or undefined', async () => {
  const { kv, revision } = await withThreeKeys()

  expect(await kv.get('a/1')).toMatchObject({
    key: 'a/1',
    value: 'one',
    version: 1,
    createRevision: revision,
    lease: 0n,
  })
  expect((await kv.get('b'))?.valueBytes).toEqual(Buffer.of(0xff))
  expect(await kv.get('c')).toBeUndefined()
})

test('list selects one key, a prefix or a range', async () => {
  const { kv } = await withThreeKeys()

  expect(await listValues(kv, { prefix: 'a/' })).toEqual(['one', 'two'])
  expect(await listValues(kv, 'a/1')).toEqual(['one'])
  expect(await listValues(kv, 'a/')).toEqual([])
  expect(await listValues(kv, { from: 'a/2', to: 'b' })).toEqual(['two'])
  expect(await kv.list({ prefix: '' }, { limit: 1 })).toMatchObject({ count: 3, entries: [{ key: 'a/1' }] })
})

test('deleted keys are gone, but can be read at an earlier revision', async () => {
  const { kv, revision } = await withThreeKeys()

  expect(await kv.delete({ prefix: 'a/' })).toMatchObject({ deleted: 2 })

  expect(await listValues(kv, { prefix: '' }, { revision })).toEqual(['one'])
  expect(await listValues(kv, { from: '' })).toHaveLength(1)
})

test('the results of a transaction match its operations', async () => {
  const kv = client((await startedNode()).url)
  const take = async (name: string) =>
    kv.transaction({
      if: [{ key: 'seat', exists: false }],
      do: [{ put: 'seat', value: name }, { get: 'seat' }],
      else: [{ get: 'seat' }],
    })

  const first = await take('Ada')
  // The compiler knows that the second result has entries and the first does not.
  if (!first.succeeded) throw new Error('the seat was free')
  expect(first.answers[1].entries[0]?.value).toBe('Ada')

  expect(first.revision).toBe((await kv.get('seat'))?.modRevision)
  const second = await take('Leslie')
  if (second.succeeded) throw new Error('the seat was taken')
  expect(second.answers[0].entries[0]?.value).toBe('Ada')

  expect(await kv.transaction({ do: [{ delete: 'seat' }] })).toMatchObject({ answers: [{ deleted: 1 }] })
})

test("a transaction's conditions compare a key's value and metadata", async () => {
  const kv = client((await startedNode()).url)
  const { revision } = await kv.put('seat', 'Ada')
  const holds = async (condition: object): Promise<boolean> =>
    (await kv.transaction({ if: [{ key: 'seat', ...condition } as never] })).succeeded

  expect(await holds({ exists: true })).toBe(true)
  expect(await holds({ value: 'Ada' })).toBe(true)
  expect(await holds({ value: 'Ada', is: 'not equal' })).toBe(false)
  expect(await holds({ version: 1, is: 'greater' })).toBe(false)
  expect(await holds({ version: 2, is: 'less' })).toBe(true)
  expect(await holds({ modRevision: revision })).toBe(true)
  expect(await holds({ createRevision: revision + 1 })).toBe(false)
  expect(await holds({ lease: 0n })).toBe(true)
})

test('a write that may have been applied is unknown and is not resent, but a read fails over', async () => {
  const first = await startedNode()
  const second = await startedNode()
  const kv = client([first.url, second.url])
  first.replica.failure = new MemberUnknown('no answer in time', { code: 'timeout' })

  await expect(kv.put('a', '1')).rejects.toBeInstanceOf(Unknown)

  // A new store is at revision 1, so the second member has not received the write.
  expect(second.etcd.member.store.revision).toBe(1)
  expect(await kv.get('a')).toBeUndefined()
})

test('a write that was certainly not applied goes to another member, and is rejected if there is none', async () => {
  const first = await startedNode()
  const second = await startedNode()
  first.replica.failure = new MemberRejected('no leader', { code: 'no-leader' })

  await client([first.url, second.url]).put('a', '1')
  expect(second.etcd.member.store.revision).toBe(2)

  await expect(client(first.url).put('a', '1')).rejects.toBeInstanceOf(Rejected)
})

/** A server with only the methods that a test supplies. */
async function serving(
  calls: Readonly<Record<string, (call: Unary, request: Uint8Array) => void>>,
  options: Partial<ServeOptions> = {},
): Promise<string> {
  const routes = new Map(Object.entries(calls).map(([path, unary]) => [`/etcdserverpb.${path}`, { unary }]))
  const server = serve({ routes, log: silent, ...options })
  onTestFinished(async () => server.close())
  const { port } = await server.listen('127.0.0.1', 0)
  return `127.0.0.1:${port}`
}

test.each([
  { code: grpcCodes.unavailable, message: 'etcdserver: request timed out', outcome: Unknown },
  { code: grpcCodes.unavailable, message: 'etcdserver: leader changed', outcome: Unknown },
  {
    code: grpcCodes.resourceExhausted,
    message: 'grpc: trying to send message larger than max (3 vs. 2)',
    outcome: Unknown,
  },
  { code: grpcCodes.resourceExhausted, message: 'etcdserver: mvcc: database space exceeded', outcome: Rejected },
  { code: grpcCodes.permissionDenied, message: 'etcdserver: permission denied', outcome: Rejected },
])(
  'pitfall G2: after "$message" from etcd, a write is neither lost nor repeated',
  async ({ code, message, outcome }) => {
    let attempts = 0
    const put = (call: Unary): void => {
      attempts++
      call.fail(code, message)
    }
    const both = [await serving({ 'KV/Put': put }), await serving({ 'KV/Put': put })]

    await expect(client(both).put('a', '1')).rejects.toBeInstanceOf(outcome)
    expect(attempts).toBe(1)
  },
)

test('a response that cannot be decoded leaves the outcome of a write unknown', async () => {
  const url = await serving({ 'KV/Put': (call) => call.respond(Uint8Array.of(0xff)) })

  await expect(client(url).put('a', '1')).rejects.toBeInstanceOf(Unknown)
})

test('a user logs in once, and again when the token has expired', async () => {
  const logins: string[] = []
  const url = await serving({
    'Auth/Authenticate': (call, request) => {
      logins.push(Buffer.from(request).toString('latin1'))
      // A protobuf message whose field 2, the token, is one character: "1" for the first login, and "2" for the second.
      call.respond(Uint8Array.of(0x12, 1, 0x30 + logins.length))
    },
    'KV/Range': (call) => {
      if (call.metadata('token') === '1') call.fail(grpcCodes.unauthenticated, 'etcdserver: invalid auth token')
      else call.respond(new Uint8Array(0))
    },
  })
  const kv = client(url, { user: { name: 'ada', password: 'x' } })

  await Promise.all([kv.get('a'), kv.get('b')])
  await kv.get('a')

  const nameAndPasswordInProtobuf = '\n\u0003ada\u0012\u0001x'
  expect(logins).toEqual([nameAndPasswordInProtobuf, nameAndPasswordInProtobuf])
})

/** The protobuf response that grants a lease. `id` must be below 128, and `ttl`, in seconds, below 16,384. */
function leaseGranted({ id, ttl }: { id: number; ttl: number }): Uint8Array {
  const idTag = 0x10
  const ttlTag = 0x18
  const ttlVarint = ttl < 128 ? [ttl] : [128 + (ttl % 128), Math.floor(ttl / 128)]
  return Uint8Array.of(idTag, id, ttlTag, ...ttlVarint)
}

test('a lease is lost from the start if its response arrives after its TTL', async () => {
  // With a TTL of 0, every response is too late.
  const url = await serving({ 'Lease/LeaseGrant': (call) => call.respond(leaseGranted({ id: 1, ttl: 0 })) })

  expect((await client(url).lease(1)).signal.reason).toBeInstanceOf(LeaseLost)
  await expect(client(url).lock('a', { ttl: 1 })).rejects.toThrow(LeaseLost)
})

test('a client whose lease expires while it waits for a lock keeps waiting, even while no member responds', async () => {
  const stop = new AbortController()
  let leases = 0
  const url = await serving({
    // The second grant meets an outage, and the fourth ends the test.
    'Lease/LeaseGrant': (call) => {
      leases++
      if (leases === 4) stop.abort(new Error('enough'))
      if (leases === 2) call.fail(grpcCodes.unavailable, 'etcdserver: no leader')
      else call.respond(leaseGranted({ id: leases, ttl: 600 }))
    },
    // An empty response says that the transaction's condition did not hold. The client concludes that its key is gone,
    // and asks for a new lease.
    'KV/Txn': (call) => call.respond(new Uint8Array(0)),
    'Lease/LeaseRevoke': (call) => call.respond(new Uint8Array(0)),
  })

  await expect(client(url).lock('a', { signal: stop.signal })).rejects.toThrow('enough')
  expect(leases).toBe(4)
})

test('a TLS cluster is reachable only with its CA', async () => {
  const authority = new TestAuthority()
  const issued = authority.issue({ purposes: ['server'] })
  const tls = {
    options: () => ({ cert: issued.certificate, key: issued.key }),
    onRenewed: () => () => undefined,
    requiresCertificate: false,
    refuses: () => undefined,
  }
  const url = await serving({ 'KV/Range': (call) => call.respond(new Uint8Array(0)) }, { tls })

  expect(await client(url, { tls: { ca: authority.pem } }).get('a')).toBeUndefined()
  await expect(client(`https://${url}`).get('a')).rejects.toThrow(/certificate/)
  await expect(client(url).get('a')).rejects.toThrow(/TLS/)
  expect(() => connect(`http://${url}`, { tls: {} })).toThrow('is a plaintext endpoint, but the tls option is set')
})

test('an invalid endpoint throws immediately', () => {
  for (const wrong of ['', 'localhost', 'localhost:99999', 'ftp://localhost:2379', 'http://a:1/b'])
    expect(() => connect(wrong), wrong).toThrow('is not a valid endpoint: expected host:port or https://host:port')
  expect(() => connect([])).toThrow('at least one endpoint is required')
})

test('a call to a server that is not gRPC is rejected', async () => {
  const web = createServer((_, response) => response.end('hello'))
  onTestFinished(() => void web.close())
  await new Promise<void>((resolve) => void web.listen(0, '127.0.0.1', resolve))

  await expect(client(`127.0.0.1:${Object(web.address()).port}`).get('a')).rejects.toBeInstanceOf(Rejected)
})

test('a watch that is aborted while no member responds ends without an error', async () => {
  // Find a port on which nothing listens.
  const gone = createServer()
  await new Promise<void>((resolve) => void gone.listen(0, '127.0.0.1', resolve))
  const { port } = Object(gone.address())
  await new Promise((resolve) => gone.close(resolve))
  const stop = new AbortController()
  const kv = client(`127.0.0.1:${port}`)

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
  await new Promise<void>((resolve) => void silentServer.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void silentServer.close())
  const kv = client(`127.0.0.1:${Object(silentServer.address()).port}`, { timeout: endless })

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
  const url = await serving({
    'KV/Put': silence,
    'KV/DeleteRange': silence,
    'KV/Txn': silence,
    'KV/Range': silence,
    // The lock call gets its lease, so that it goes on to its transaction. The lease's revocation gets no response
    // either, but is not counted.
    'Lease/LeaseGrant': (call) => call.respond(leaseGranted({ id: 1, ttl: 60 })),
    'Lease/LeaseRevoke': () => undefined,
  })

  const kv = client(url, { timeout: endless })
  const stop = new AbortController()
  const { signal } = stop
  const calls = [
    kv.put('a', '1', { signal }),
    kv.delete('a', { signal }),
    kv.transaction({ do: [{ delete: 'a' }] }, { signal }),
    kv.get('a', { signal }),
    kv.lock('a', { signal }),
    kv.leaders('a', signal).next(),
  ]

  const outcomes = Promise.allSettled(calls)
  // Wait until the server has the request of each call.
  await new Promise<void>((resolve) => {
    onReceived = () => {
      if (received === calls.length) resolve()
    }
  })

  const enough = new Error('enough')
  stop.abort(enough)

  // The three writes may have been applied. The read had no effect, so it counts as rejected.
  const unknown = { reason: { name: 'Unknown', cause: enough } }
  const rejected = { reason: { name: 'Rejected', cause: enough } }
  const ended = { value: { done: true, value: undefined } }
  expect(await outcomes).toMatchObject([unknown, unknown, unknown, rejected, { reason: enough }, ended])
})

test('invalid arguments of connect are rejected, not misinterpreted', () => {
  for (const timeout of [-1, Number.NaN, '5s' as never])
    expect(() => connect('localhost:1', { timeout })).toThrow(
      'connect: `timeout` must be a number greater than 0, but got ',
    )
  expect(() => connect(undefined as never)).toThrow('endpoints must be a "host:port" string')
})

test('invalid arguments of lock are rejected, not misinterpreted', async () => {
  const kv = client('localhost:1')

  for (const ttl of [0, '10s' as never])
    await expect(kv.lock('a', { ttl })).rejects.toThrow('client.lock: `ttl` must be a number greater than 0')
  await expect(kv.lock(undefined as never)).rejects.toThrow('the name must be a string')
})

test('a misspelled transaction is rejected, not misinterpreted', async () => {
  const kv = client('localhost:1')
  const misspelled = { key: 'a', versoin: 1 } as never
  const greatest = { key: 'a', version: 1, is: 'greatest' } as never

  await expect(kv.transaction({ if: [misspelled] })).rejects.toThrow('invalid transaction condition: { key: ')
  await expect(kv.transaction({ when: [], do: [] } as never)).rejects.toThrow('a transaction has no option `when`')
  await expect(kv.transaction({ if: [greatest] })).rejects.toThrow('invalid transaction condition')
  await expect(kv.transaction({ do: [{ putt: 'a' } as never] })).rejects.toThrow('invalid transaction operation')
})

test('a value that is neither a string nor bytes is rejected', async () => {
  const kv = client((await startedNode()).url)

  await expect(kv.put('a', 5 as never)).rejects.toThrow('a key or value must be a string or a Uint8Array, but got 5')
})

test('the errors of the client and of `replicate` have the same names', () => {
  const ofMember = [new MemberRejected('', { code: 'no-leader' }), new MemberUnknown('', { code: 'timeout' })]
  const ofClient = [new Rejected('', grpcCodes.unavailable), new Unknown('')]

  expect(ofClient.map(({ name }) => name)).toEqual(ofMember.map(({ name }) => name))
})

test('a closed client makes no more calls', async () => {
  const kv = client((await startedNode()).url)
  await kv.put('a', '1')

  kv.close()

  await expect(kv.get('a')).rejects.toThrow('the client is closed')
  await expect(kv.lock('a')).rejects.toThrow('the client is closed')
})
