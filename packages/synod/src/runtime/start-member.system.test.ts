import fs from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Scribes } from '../../test/fixtures/runtime/scribes.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Tests how a member that `startMember` has started halts and closes, with real directories and sockets.
//
// Each member is a minimal one, a "scribe". It appends every message (one byte) to its file `heard`. It sends a message
// to its `sendsTo` peer when it connects, when it has stored a message, and when the test calls `flush`.
// `member.enter(call)` runs a call inside a member, as a client's request would.

test('a member uses its directory and its peers, and releases both when it is closed', async () => {
  const scribes = new Scribes()
  const b = await scribes.startAtReusablePort('b')
  const a = await scribes.start('a', { sendsTo: b })
  await eventually(() => expect(b.scribe.received).toBe(1))

  a.member.enter(() => a.scribe.flush())
  await eventually(() => expect(b.scribe.received).toBe(2))
  const directory = scribes.directoryOf('b')
  expect(fs.readFileSync(join(directory, 'heard')).length).toBe(2)

  await expect(scribes.start('b')).rejects.toThrow(`${directory} is in use by process ${process.pid}`)

  await b.member.close()
  const again = await scribes.start('b', { listen: { host: '127.0.0.1', port: b.port } })
  expect(again.port).toBe(b.port)
})

test('a broken invariant halts the member, is reported once, and stops all sending', async () => {
  const scribes = new Scribes()
  const b = await scribes.start('b')
  const a = await scribes.start('a', { sendsTo: b })
  const c = await scribes.start('c', { sendsTo: a })
  await eventually(() => expect(a.scribe.received).toBe(1))
  // b gets one message when a connects, and another when a has stored c's.
  await eventually(() => expect(b.scribe.received).toBe(2))

  // A failing scribe fails an assertion when it receives a message.
  a.scribe.failing = true
  c.member.enter(() => c.scribe.flush())
  await eventually(() => expect(scribes.halts).toHaveLength(1))
  expect(scribes.halts[0]).toMatchObject({ code: 'assertion', message: 'assertion failed: a scribe does not fail' })

  // The halted member can no longer send, whether through `flush` or directly.
  a.member.enter(() => a.scribe.flush())
  expect(a.scribe.ports.links.send('b', 'urgent', [Uint8Array.of(1)])).toBe(false)
  // Another message from c must not cause a second halt.
  c.scribe.ports.links.send('a', 'urgent', [Uint8Array.of(2)])

  // Once a new member's message has arrived, those earlier messages would have arrived too.
  const d = await scribes.start('d', { sendsTo: b })
  await eventually(() => expect(b.scribe.senders).toContain('d'))
  expect(b.scribe.senders).toEqual(['a', 'a', 'd'])
  expect(scribes.halts).toHaveLength(1)
  expect(d.scribe.received).toBe(0)
})

test('a message is not sent if the member halts in the same tick', async () => {
  const scribes = new Scribes()
  const b = await scribes.start('b')
  const a = await scribes.start('a', { sendsTo: b })
  await eventually(() => expect(b.scribe.received).toBe(1))

  // A failing scribe's `flush` sends a message, and then halts with a disk error.
  a.scribe.failing = true
  a.member.enter(() => a.scribe.flush())
  expect(scribes.halts.map((halt) => halt.code)).toEqual(['disk'])

  // Once a new member's message has arrived, a's second message would have arrived too.
  await scribes.start('d', { sendsTo: b })
  await eventually(() => expect(b.scribe.senders).toContain('d'))
  expect(b.scribe.senders).toEqual(['a', 'd'])
})
