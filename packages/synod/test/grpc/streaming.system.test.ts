import { afterEach, expect, test } from 'vitest'
import { number } from '../fixtures/grpc/raw-client.ts'
import { closeAll } from '../fixtures/grpc/sample-servers.ts'
import { mebibyte, numberIn, open } from '../fixtures/grpc/stream-samples.ts'
import { roundTrip, startStreamingServer } from '../fixtures/grpc/streaming-server.ts'

// Streaming calls between our client and our server deliver every message, in order. `open` starts a call, collects
// its responses in `messages`, and reports its final status through `ended()`.

afterEach(closeAll)

test('one request may have many responses', async () => {
  const { channel, server } = await startStreamingServer()
  const call = open(channel, '/t.S/Count')

  // Count responds to N with the numbers from 0 to N - 1, and adds a trailer.
  call.stream.send(number(1000))
  const { error, trailers } = await call.ended()

  expect(error).toBeUndefined()
  expect(trailers.get('counted')).toBe('yes')
  expect(call.messages.map(numberIn)).toEqual(Array.from({ length: 1000 }, (_, i) => i))
  expect(server.counters.methods.find(({ path }) => path === '/t.S/Count')).toMatchObject({
    kind: 'stream',
    started: 1,
    messagesReceived: 1,
    messagesSent: 1000,
  })
})

test('many requests may have one response', async () => {
  const { channel } = await startStreamingServer()
  const call = open(channel, '/t.S/Sum')

  for (let i = 1; i <= 1000; i++) call.stream.send(number(i))
  call.stream.end()

  expect((await call.ended()).error).toBeUndefined()
  expect(call.messages.map(numberIn)).toEqual([(1000 * 1001) / 2])
})

test('messages alternate in both directions', async () => {
  const { channel } = await startStreamingServer()
  const call = open(channel, '/t.S/Echo')

  const lengths = [0, 1, 20_000, 2 * mebibyte, 5]
  for (const length of lengths) {
    const before = call.messages.length
    call.stream.send(new Uint8Array(length))
    await call.until(() => call.messages.length > before)
  }
  call.stream.end()

  expect((await call.ended()).error).toBeUndefined()
  expect(call.messages.map(({ length }) => length)).toEqual(lengths)
})

// A server can send many messages that share their last bytes, the _tail_. The method Tail sends ten messages, each a
// number with the request as its tail. It passes every second tail in parts.
test.each([0, 10, 20_000, mebibyte])(
  'messages with a shared tail of %i bytes, whole or in parts, arrive complete, even if the client reads late',
  async (length) => {
    const { channel } = await startStreamingServer()
    const call = open(channel, '/t.S/Tail')
    // The pattern's period is prime, so that bytes from a wrong offset are noticed.
    const tail = Buffer.from(Array.from({ length }, (_, i) => i % 251))

    call.stream.pause()
    call.stream.send(tail)
    await roundTrip(channel)
    call.stream.resume()

    expect((await call.ended()).error).toBeUndefined()
    expect(call.messages).toHaveLength(10)
    for (const [i, message] of call.messages.entries()) {
      const expected = Buffer.concat([number(i), tail])
      expect(message.equals(expected), `message ${i}`).toBe(true)
    }
  },
)

test('a stream without messages ends normally', async () => {
  const { channel } = await startStreamingServer()
  const call = open(channel, '/t.S/Echo')

  call.stream.end()

  expect((await call.ended()).error).toBeUndefined()
})
