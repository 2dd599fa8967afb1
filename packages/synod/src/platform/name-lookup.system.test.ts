import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { NameLookup, type LookupAddresses } from './name-lookup.ts'

// Goal: while a name server is unresponsive, there is one lookup per name however often a peer is dialed, and the last
// known address still works. Method: a fake name server, and real sockets.

type Done = Parameters<LookupAddresses>[1]
const asked: { readonly name: string; readonly done: Done }[] = []
const names = (): readonly string[] => asked.map(({ name }) => name)
let lookups: NameLookup

beforeEach(() => {
  asked.length = 0
  lookups = new NameLookup((name, done) => void asked.push({ name, done }))
})
afterEach(() => void vi.useRealTimers())

const timedOut = Object.assign(new Error('getaddrinfo EAI_AGAIN'), { code: 'EAI_AGAIN' })
const found = (address: string): { address: string; family: number }[] => [{ address, family: 4 }]

/** The result of a lookup: an address, or an error code. */
function look(name: string): string[] {
  const told: string[] = []
  lookups.lookup(
    name,
    {},
    (error, address) => void told.push(error?.code ?? (typeof address === 'string' ? address : 'a list')),
  )
  return told
}

test('only one lookup per name is in flight', () => {
  const attempts = Array.from({ length: 50 }, () => look('dead'))
  const healthy = look('healthy')
  expect(names()).toEqual(['dead', 'healthy'])
  asked[1]?.done(null, found('10.0.0.1'))
  expect(healthy).toEqual(['10.0.0.1'])
  asked[0]?.done(timedOut, [])
  expect(attempts.flat()).toEqual(Array.from({ length: 50 }, () => 'EAI_AGAIN'))
  look('dead')
  expect(names()).toEqual(['dead', 'healthy', 'dead'])
})

test('the last known address is used while the name server is silent or failing', () => {
  vi.useFakeTimers()
  look('peer')
  asked[0]?.done(null, found('10.0.0.1'))
  const first = look('peer')
  expect(first).toEqual([])
  vi.advanceTimersByTime(1000)
  expect(first).toEqual(['10.0.0.1'])
  const second = look('peer')
  expect(asked).toHaveLength(2)
  asked[1]?.done(timedOut, [])
  expect([first, second]).toEqual([['10.0.0.1'], ['10.0.0.1']])
  expect(vi.getTimerCount()).toBe(0)
})

test('a peer that has moved is found at its new address', () => {
  look('peer')
  asked[0]?.done(null, found('10.0.0.1'))
  const later = look('peer')
  asked[1]?.done(null, found('10.0.0.2'))
  expect(later).toEqual(['10.0.0.2'])
})

test.each([true, false])('a socket connects through the resolver (autoSelectFamily: %s)', async (autoSelectFamily) => {
  const server = createServer((socket) => socket.end()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const socket = connect({ host: 'peer.test', port, lookup: lookups.lookup, autoSelectFamily })
  expect(names()).toEqual(['peer.test'])
  asked[0]?.done(null, [{ address: '::1', family: 6 }, ...found('127.0.0.1')].slice(autoSelectFamily ? 0 : 1))
  await once(socket, 'connect')
  expect(socket.remoteAddress).toBe('127.0.0.1')
  socket.destroy()
  server.close()
})
