import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { Malformed, simpleMembership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { askForIntroduction, encodeIntroduction, isQuestion, readIntroduction } from './introduction.ts'
import { cleanUp, dial, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'

// Goal: the links are those of the membership, and a new member learns them. Method: transports over real sockets.
// `start('a', { b: port })` starts a transport whose `recorder` notes what a member would receive. A contact is the
// text in which the membership holds a member's addresses. Nothing listens at port 1.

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

test('a peer that moved is reached at its new address, and the others keep their connections', async () => {
  const oldB = await start('b')
  const a = await start('a', { b: oldB.port })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))

  // A contact that only gains a name keeps its connection.
  a.transport.reconfigure({ b: writeContact({ name: 'b', peerUrls: [`http://127.0.0.1:${oldB.port}`] }) })
  const newB = await start('b')
  expect(a.transport.send('b', 'urgent', [utf8('x')])).toBe(true)

  a.transport.reconfigure({ b: contactAt(newB.port) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b', 'b']))
  expect(a.transport.send('b', 'urgent', [utf8('y')])).toBe(true)
  await eventually(() => expect(newB.recorder.frames).toHaveLength(1))
})

test('an unreadable contact does not affect the other peers', async () => {
  const b = await start('b')
  const a = await start('a')
  // The third contact has an unknown version, and the fourth has only invalid URLs.
  const unreadable = ['', 'nonsense', '{"v":2,"peerUrls":[]}', '{"v":1,"peerUrls":["http://10.0.0.256:1","x"]}']

  for (const text of unreadable) a.transport.reconfigure({ x: text, b: contactAt(b.port) })
  await eventually(() => expect(a.recorder.connections).toEqual(['b']))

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
  const anyPort = 0
  const configuredAddresses = { b: [`http://127.0.0.1:${b.port}`] }
  const a = await start('a', {}, {}, anyPort, configuredAddresses)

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

test('a joining member is told the membership, unless the peer is still starting', async () => {
  const a = await start('a')
  const address = { host: '127.0.0.1', port: a.port, secure: false }
  const timeoutMs = 1000

  await expect(askForIntroduction(address, timeoutMs)).rejects.toThrow('still starting')

  const membership = simpleMembership(['a'], { a: contactAt(a.port) })
  const introduction = { cluster: '0123456789abcdef', protocol: 'raft', decided: 7, membership }
  a.recorder.introduction = introduction
  expect(await askForIntroduction(address, timeoutMs)).toEqual(introduction)

  const nobody = { host: '127.0.0.1', port: 1, secure: false }
  await expect(askForIntroduction(nobody, timeoutMs)).rejects.toThrow('ECONNREFUSED')

  // A process that only asks does not count as a member.
  expect(a.recorder.greetings).toEqual([])

  // A process asks for an introduction by sending "SYNQ". Its first three bytes alone cause no warning.
  const slow = await dial(a.port)
  for (const byte of utf8('SYN')) slow.write(Uint8Array.of(byte))
  expect(a.warnings).toEqual([])
})

test('an introduction in any pieces is read, and other bytes are refused', () => {
  const membership = simpleMembership(['a', 'b'], { a: contactAt(1) })
  const introduction = { cluster: '0123456789abcdef', protocol: 'multi-paxos', decided: 7, membership }
  const bytes = encodeIntroduction(introduction)

  for (let length = 0; length < bytes.length; length++)
    expect(readIntroduction(bytes.subarray(0, length))).toBeUndefined()
  expect(readIntroduction(bytes)).toEqual({ said: introduction })

  // The version is a little-endian u32 after the magic of four bytes.
  for (const version of [1, 3]) {
    const other = bytes.slice()
    new DataView(other.buffer).setUint32(4, version, true)
    expect(() => readIntroduction(other)).toThrow(`responds in version ${version}, but this release supports version 2`)
  }

  fc.assert(
    fc.property(fc.uint8Array({ minLength: 4 }), (other) => {
      expect(() => readIntroduction(other)).toThrow(Malformed)
      expect(isQuestion(other)).toBe(false)
    }),
  )
})
