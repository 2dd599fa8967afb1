import net from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { atEnd, channelTo, closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'
import { failureAfterTimeout, failureOf, listenOnFreePort } from '../../../test/fixtures/grpc/unary-calls.ts'

// The client sends no call before the server's SETTINGS frame has arrived. So if the handshake fails, a call fails with
// `mayHaveBeenSent: false`, which makes it safe to retry. The servers here are plain TCP servers.

afterEach(closeAll)

describe('after a failed handshake, a call counts as', () => {
  test('not sent if the server hangs up or stays silent before its SETTINGS', async () => {
    // The server resets the first connection, and never responds on the second.
    const received: Buffer[] = []
    const server = net.createServer((socket) => {
      socket.on('data', (chunk: Buffer) => received.push(chunk))
      const isFirstConnection = received.length === 0
      if (isFirstConnection) socket.once('data', () => socket.resetAndDestroy())
      atEnd(() => void socket.destroy())
    })
    const port = await listenOnFreePort(server)

    const cut = await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.from('marker')))
    expect(cut).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: false })
    expect(cut.message).toContain('it may require TLS')

    const silent = await failureAfterTimeout(channelTo(port), '/t.T/Echo', { request: 'marker', timeout: 50 })
    expect(silent).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })

    // Neither request reached the server.
    expect(Buffer.concat(received).includes('marker')).toBe(false)
  })

  test.each([
    {
      what: 'an HTTP/1.0 error with a body',
      firstBytes: 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n',
      explanation: 'to an HTTPS server.',
    },
    {
      what: 'an HTTP/1.1 error without a body',
      firstBytes: 'HTTP/1.1 502 Bad Gateway\r\n\r\n',
      explanation: 'HTTP/1.1 502 Bad Gateway',
    },
    {
      what: 'a TLS alert',
      firstBytes: '\u0015\u0003\u0001\u0000\u0002\u0002\u0046',
      explanation: 'the server requires TLS: use https://',
    },
  ])('not sent if the server responds with $what, which the error describes', async ({ firstBytes, explanation }) => {
    const server = net.createServer((socket) => {
      socket.on('error', () => undefined)
      socket.resume()
      socket.end(firstBytes)
    })
    const channel = channelTo(await listenOnFreePort(server))

    const error = await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(0)))

    expect(error).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: false })
    expect(error.message).toContain(explanation)
  })
})
