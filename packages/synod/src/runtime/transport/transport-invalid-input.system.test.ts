import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { frameMax } from './frames.ts'
import { cleanUp, dial, frame, greeting, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import {
  readHandshakeAnswer,
  receivedTexts,
  sendWhenConnected,
  text,
  untilClosed,
} from '../../../test/fixtures/transport/exchanges.ts'

// A transport closes a connection that sends invalid bytes, and passes none of them to its member. `start('a')` starts
// a transport, whose `recorder` notes what the member would receive. `dial` opens a bare socket to it. `greeting()`
// returns the bytes with which a valid connection begins, and `frame(...bytes)` those of one frame.

/** The offset of the body's length in a greeting. */
const greetingLengthAt = 12
/** The offset of the body in a greeting. */
const greetingBodyAt = 16

afterEach(cleanUp)

test.each([
  { why: 'HTTP', bytes: text('GET /health HTTP/1.1\r\n\r\n'), reason: 'begins with' },
  {
    why: 'a frame before the answer',
    bytes: Buffer.concat([greeting(), frame(1, 2)]),
    reason: 'before the handshake completed',
  },
  {
    why: 'a body too long',
    bytes: Buffer.concat([greeting().subarray(0, greetingLengthAt), Uint8Array.of(255, 255, 255, 255)]),
    reason: '4294967295 bytes',
  },
])('an invalid connection is closed and the reason logged: $why', async ({ bytes, reason }) => {
  const a = await start('a')

  const socket = await dial(a.port)
  socket.write(bytes)
  await untilClosed(socket)

  expect(a.warnings.join()).toContain(reason)
  expect(a.recorder.frames).toEqual([])
})

test('frames that arrive before the handshake completes are refused', async () => {
  const a = await start('a')
  const answers: (() => void)[] = []
  // `welcome` stands in for the member, which accepts a greeting by calling `answer` without a reason to refuse. Here
  // those calls are only queued, so the handshake stays incomplete.
  a.recorder.welcome = (_, answer) => void answers.push(() => answer(undefined))

  const socket = await dial(a.port)
  socket.write(greeting())
  await eventually(() => expect(a.recorder.greetings.length).toBe(1))

  // This frame has 5 bytes: 4 for its length, and 1 of content.
  socket.write(frame(1))
  await untilClosed(socket)
  // An answer that comes too late has no effect.
  for (const answer of answers) answer()

  expect(a.warnings.join()).toContain('5 bytes arrived before the handshake completed')
  expect(a.recorder.frames).toEqual([])
})

test('an oversized frame closes the connection, after earlier frames were delivered', async () => {
  const a = await start('a')
  const socket = await dial(a.port)
  socket.write(greeting())
  await readHandshakeAnswer(socket)

  const oversizedLength = new Uint8Array(Uint32Array.of(frameMax + 1).buffer)
  socket.write(Buffer.concat([frame(1, 2), oversizedLength]))
  await untilClosed(socket)

  expect(a.recorder.frames.map(({ bytes }) => [...bytes])).toEqual([[1, 2]])
  expect(a.warnings.join()).toContain(`a frame of ${frameMax + 1} bytes exceeds the limit`)
})

test('random input from non-members never reaches the member', async () => {
  const a = await start('a', {}, { handshakeTimeout: 20 })

  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ minLength: 1, maxLength: 80 }), fc.boolean(), async (bytes, hasValidHead) => {
      const socket = await dial(a.port)
      socket.end(hasValidHead ? Buffer.concat([greeting().subarray(0, greetingBodyAt), bytes]) : bytes)
      await untilClosed(socket)
    }),
    { numRuns: 60 },
  )

  expect(a.halts).toEqual([])
  expect(a.recorder.frames).toEqual([])
  // Non-members must not be able to flood the log: the 60 connections cause no more warnings than the limit of 10.
  expect(a.warnings.length).toBeLessThanOrEqual(10)

  // A real peer still gets through.
  const b = await start('b', { a: a.port })
  await sendWhenConnected(b, 'a', 'urgent', text('still here'))
  await eventually(() => expect(receivedTexts(a)).toEqual(['b: still here']))
})
