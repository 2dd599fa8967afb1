import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { NameLookup, type LookupAddresses } from './name-lookup.ts'

// Goal: while a name server is unresponsive, there is one lookup per name however often a peer is dialed, and the last
// known address still works. Method: a fake name server, and real sockets.

type Done = Parameters<LookupAddresses>[1]
/** The queries that the name server has received. A test responds to one by calling its `done`. */
const queries: { readonly name: string; readonly done: Done }[] = []
const queriedNames = (): readonly string[] => queries.map(({ name }) => name)
let lookups: NameLookup

beforeEach(() => {
  queries.length = 0
  lookups = new NameLookup((name, done) => void queries.push({ name, done }))
})
afterEach(() => void vi.useRealTimers())

const timedOut = Object.assign(new Error('getaddrinfo EAI_AGAIN'), { code: 'EAI_AGAIN' })
const found = (address: string): { address: string; family: number }[] => [{ address, family: 4 }]

/** Lets the name server respond to the query that it received last. */
function answerLastQuery(address: string): void {
  queries.at(-1)?.done(null, found(address))
}

/** Returns a list that is empty until the lookup has ended, and then has the address or the error's code. */
function startLookup(name: string): string[] {
  const results: string[] = []
  lookups.lookup(name, {}, (error, address) => {
    const result = typeof address === 'string' ? address : 'a list'
    results.push(error?.code ?? result)
  })
  return results
}

test('only one lookup per name is in flight', () => {
  const attempts = Array.from({ length: 50 }, () => startLookup('dead'))
  const healthy = startLookup('healthy')
  expect(queriedNames()).toEqual(['dead', 'healthy'])

  const [deadQuery, healthyQuery] = queries
  healthyQuery?.done(null, found('10.0.0.1'))
  expect(healthy).toEqual(['10.0.0.1'])

  deadQuery?.done(timedOut, [])
  expect(attempts.flat()).toEqual(Array.from({ length: 50 }, () => 'EAI_AGAIN'))

  startLookup('dead')
  expect(queriedNames()).toEqual(['dead', 'healthy', 'dead'])
})

test('the last known address is used while the name server is silent or failing', () => {
  vi.useFakeTimers()
  startLookup('peer')
  answerLastQuery('10.0.0.1')

  // The name server stays silent, so after a short wait the lookup falls back on the last known address.
  const first = startLookup('peer')
  expect(first).toEqual([])
  vi.advanceTimersByTime(1000)
  expect(first).toEqual(['10.0.0.1'])

  // Another lookup joins the query that is still in flight. That query now fails, and the first lookup must not get a
  // second result.
  const second = startLookup('peer')
  expect(queries).toHaveLength(2)
  queries.at(-1)?.done(timedOut, [])
  expect(first).toEqual(['10.0.0.1'])
  expect(second).toEqual(['10.0.0.1'])
  expect(vi.getTimerCount()).toBe(0)
})

test('a peer that has moved is found at its new address', () => {
  startLookup('peer')
  answerLastQuery('10.0.0.1')

  const later = startLookup('peer')
  answerLastQuery('10.0.0.2')

  expect(later).toEqual(['10.0.0.2'])
})

test.each([true, false])('a socket connects through the resolver (autoSelectFamily: %s)', async (autoSelectFamily) => {
  const server = createServer((socket) => socket.end()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo

  const socket = connect({ host: 'peer.test', port, lookup: lookups.lookup, autoSelectFamily })
  expect(queriedNames()).toEqual(['peer.test'])

  // With `autoSelectFamily`, the socket asks for all addresses and tries each. The server listens only on IPv4.
  const ipv6 = autoSelectFamily ? [{ address: '::1', family: 6 }] : []
  queries[0]?.done(null, [...ipv6, ...found('127.0.0.1')])
  await once(socket, 'connect')
  expect(socket.remoteAddress).toBe('127.0.0.1')

  socket.destroy()
  server.close()
})
