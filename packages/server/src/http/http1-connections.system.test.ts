import { Agent, request } from 'node:http'
import { connect } from 'node:net'
import { describe, expect, test } from 'vitest'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { askHttp, say } from '../../test/fixtures/ask-http.ts'
import { putBody } from '../../test/fixtures/http/gateway-requests.ts'

// The client port recognizes HTTP/1.1 next to gRPC, refuses what it cannot serve, and shuts down gracefully.
// `say(port, text)` sends raw text, and returns the server's response and whether the server closed the connection.

describe('connections', () => {
  test('the first bytes are not lost, however they are split', async () => {
    const node = await startedNode()
    const text = `POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: ${putBody.length}\r\nconnection: close\r\n\r\n${putBody}`

    for (const cut of [1, 2, 3, 10, text.length - 3]) {
      const answer = await new Promise<string>((resolve) => {
        let received = ''
        const socket = connect(node.port, '127.0.0.1', () => {
          socket.write(text.slice(0, cut))
          setTimeout(() => socket.write(text.slice(cut)), 5)
        })
        socket.setNoDelay(true)
        socket.on('data', (chunk) => (received += chunk.toString()))
        socket.on('close', () => resolve(received))
      })
      expect(answer).toContain('HTTP/1.1 200 OK')
    }
  })

  test('input that is not HTTP gets an error, and the connection is closed', async () => {
    const node = await startedNode()
    const startOfTlsHandshake = '\x16\x03\x01\x02\x00\x01\x00'
    expect(await say(node.port, startOfTlsHandshake)).toMatchObject({
      closed: true,
      text: expect.stringContaining('This port does not use TLS: use http://.'),
    })

    const damagedHttp2Preface = 'PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n'
    const requestWithoutPath = 'GET\r\n\r\n'
    for (const bytes of [damagedHttp2Preface, requestWithoutPath]) {
      expect(await say(node.port, bytes)).toMatchObject({
        closed: true,
        text: expect.stringContaining('400 Bad Request'),
      })
    }
  })

  test('HEAD returns the headers of GET, and no body', async () => {
    const node = await startedNode()
    const get = await askHttp(node.port, 'GET', '/health')
    const head = await askHttp(node.port, 'HEAD', '/health')

    // The clock may have advanced between the two requests, so the date is ignored.
    expect({ ...head, headers: { ...head.headers, date: '' } }).toEqual({
      ...get,
      text: '',
      headers: { ...get.headers, date: '' },
    })
  })

  test('unsupported methods are refused', async () => {
    const node = await startedNode()

    expect(await askHttp(node.port, 'DELETE', '/version')).toMatchObject({
      status: 405,
      headers: { allow: 'GET, HEAD' },
    })
    expect((await askHttp(node.port, 'OPTIONS', '/v3/kv/put')).status).toBe(501)
  })

  test('draining completes requests in flight, and closes idle connections', async () => {
    const node = await startedNode()

    // Leave an idle connection open.
    const agent = new Agent({ keepAlive: true })
    const closed = Promise.withResolvers<void>()
    await new Promise<void>((answered) => {
      request({ port: node.port, path: '/livez', agent }, (response) => response.resume().on('end', answered))
        .on('socket', (socket) => socket.on('close', closed.resolve))
        .end()
    })

    // When the put reaches the replica, start draining, and delay the put so that it is still in flight.
    const submit = node.replica.submit.bind(node.replica)
    node.replica.submit = (...args) => {
      const graceMs = 1000
      void node.web.drain(graceMs)
      setTimeout(() => submit(...args), 50)
    }
    const inFlight = askHttp(node.port, 'POST', '/v3/kv/put', putBody)

    await closed.promise
    expect(await inFlight).toMatchObject({ status: 200, headers: { connection: 'close' } })
  })
})
