import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { writeContact } from '../../member/index.ts'
import { cleanUp, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'

// The transport connects to the members in the membership, which `reconfigure` passes as a contact for each member. A
// contact is the text that holds a member's addresses. `start('a', { b: port })` starts a transport over real sockets,
// whose `recorder` notes what a member would receive. Nothing listens at port 1.

afterEach(cleanUp)

const contactAt = (port: number): string => writeContact({ peerUrls: [`http://127.0.0.1:${port}`] })
const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value)

test('the transport connects to exactly the members in the membership', async () => {
  const b = await start('b')
  const c = await start('c')
  const a = await start('a', { b: b.port })
  const reaches = (to: string): boolean => a.transport.send(to, 'urgent', [utf8('x')])

  await eventually(() => expect(reaches('b')).toBe(true))
  expect(reaches('c')).toBe(false)

  a.transport.reconfigure({ a: contactAt(a.port), b: contactAt(b.port), c: contactAt(c.port) })
  await eventually(() => expect(reaches('c')).toBe(true))

  a.transport.reconfigure({ a: contactAt(a.port), c: contactAt(c.port) })
  expect(reaches('b')).toBe(false)
  expect(reaches('c')).toBe(true)
  // The greeting has the dialer's contact, for a receiver that may not know it yet.
  expect(c.recorder.greetings.map(({ contact }) => contact)).toContain(contactAt(a.port))
})

test('a peer keeps its connection if it only gains a name, and is reached at its new address if it moves', async () => {
  const oldB = await start('b')
  const a = await start('a', { b: oldB.port })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))

  // A contact that only gains a name keeps its connection.
  a.transport.reconfigure({ b: writeContact({ name: 'b', peerUrls: [`http://127.0.0.1:${oldB.port}`] }) })
  const newB = await start('b')
  expect(a.transport.send('b', 'urgent', [utf8('x')])).toBe(true)

  // Now b moves. `connections` has an element for each time that a peer was connected, so b appears twice.
  a.transport.reconfigure({ b: contactAt(newB.port) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b', 'b']))
  expect(a.transport.send('b', 'urgent', [utf8('y')])).toBe(true)
  await eventually(() => expect(newB.recorder.frames).toHaveLength(1))
})

test('an unreadable contact does not affect the other peers', async () => {
  const b = await start('b')
  const a = await start('a')
  const unknownVersion = '{"v":2,"peerUrls":[]}'
  const onlyInvalidUrls = '{"v":1,"peerUrls":["http://10.0.0.256:1","x"]}'
  const unreadable = ['', 'nonsense', unknownVersion, onlyInvalidUrls]

  for (const text of unreadable) a.transport.reconfigure({ x: text, b: contactAt(b.port) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))

  // No text makes `reconfigure` throw.
  fc.assert(fc.property(fc.oneof(fc.string(), fc.json()), (text) => a.transport.reconfigure({ x: text })))
  expect(a.transport.send('x', 'urgent', [utf8('x')])).toBe(false)
})

test('of several addresses, one that responds is used', async () => {
  const b = await start('b')
  const a = await start('a')

  a.transport.reconfigure({ b: writeContact({ peerUrls: ['http://127.0.0.1:1', `http://127.0.0.1:${b.port}`] }) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))
})

test('a peer that moved without telling the cluster is found at its configured address', async () => {
  const b = await start('b')
  const configuredAddresses = { b: [`http://127.0.0.1:${b.port}`] }
  const noPeers = {}
  const defaultLimits = {}
  const a = await start('a', noPeers, defaultLimits, { given: configuredAddresses })

  a.transport.reconfigure({ b: writeContact({ name: 'b', peerUrls: ['http://127.0.0.1:1'] }) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))
})

test('after requireHandshake, a peer is ignored until it repeats the handshake', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })
  // Each of the three channels sends its own greeting.
  await eventually(() => expect(b.recorder.greetings).toHaveLength(3))
  await eventually(() => expect(a.transport.send('b', 'urgent', [utf8('x')])).toBe(true))

  // From now on, b's member refuses every greeting.
  b.recorder.welcome = (_, answer) => answer({ code: 'removed', message: 'member a was removed' })
  b.transport.requireHandshake('a')

  await eventually(() =>
    expect(a.recorder.refusals).toContainEqual({ code: 'removed', message: 'member a was removed' }),
  )
  expect(a.transport.send('b', 'urgent', [utf8('y')])).toBe(false)
})
