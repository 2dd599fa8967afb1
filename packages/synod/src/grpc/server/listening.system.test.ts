import net from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { Code, serve } from '../index.ts'
import { echoRoutes, startEchoServer } from '../../../test/fixtures/grpc/echo-server.ts'
import { callMethod, connectTo, silentLog } from '../../../test/fixtures/grpc/node-http2-client.ts'
import { closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'

// Tests the gRPC server's listening socket: graceful shutdown (`drain`), clients that do not speak HTTP/2, and an
// address in use. The method `Echo` responds at once, `Later` after a delay, and `Never` not at all.

afterEach(closeAll)

/** Opens a TCP connection. Returns 'connected', or the error as text. */
async function tryToConnect(port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1', () => resolve('connected'))
    socket.on('error', (error) => resolve(String(error)))
  })
}

test('a drain completes calls in flight, accepts no new ones, and closes the connections', async () => {
  const { server, port } = await startEchoServer()
  const client = connectTo(port)
  const goaway = new Promise((resolve) => client.once('goaway', resolve))
  const pending = Array.from({ length: 20 }, () => callMethod(client, '/test.Echo/Later', Buffer.from('x')))
  // Once a later call has its response, the server has received the pending ones.
  await callMethod(client, '/test.Echo/Echo')

  const graceMs = 5000
  const drained = server.drain(graceMs)
  const answers = await Promise.all(pending)
  for (const { code } of answers) expect(code).toBe(Code.ok)
  await goaway
  await drained

  expect(server.connections).toBe(0)
  // Poll, because a child process that another test is just starting briefly holds a copy of the listening socket.
  await expect.poll(async () => tryToConnect(port)).toContain('ECONNREFUSED')
})

test('a drain closes the connections after its grace period', async () => {
  const { server, port } = await startEchoServer()
  const pending = callMethod(connectTo(port), '/test.Echo/Never')
  // This round trip gives the first call time to arrive.
  await callMethod(connectTo(port), '/test.Echo/Echo')

  const graceMs = 50
  await server.drain(graceMs)

  // The call was cut off, so it has no status.
  expect((await pending).code).toBeUndefined()
  expect(server.connections).toBe(0)
})

const http1Request = 'GET /health HTTP/1.1\r\nhost: x\r\n\r\n'

/** Sends `http1Request`, and returns all that the server sends before it closes the connection. */
async function sendHttp1(port: number): Promise<string> {
  return new Promise((resolve) => {
    let text = ''
    const socket = net.connect(port, '127.0.0.1', () => socket.write(http1Request))
    socket.on('data', (piece: Buffer) => (text += piece.toString()))
    socket.on('close', () => resolve(text))
  })
}

test('a connection with another protocol gets an error', async () => {
  const { port } = await startEchoServer()

  const response = await sendHttp1(port)

  expect(response).toMatch(/^HTTP\/1\.1 400 /)
})

test('the option `other` takes over such a connection, with its first bytes', async () => {
  const { port } = await startEchoServer({
    other: (socket, firstBytes) => void socket.end(`saw ${firstBytes.toString()}`),
  })

  const response = await sendHttp1(port)

  expect(response).toBe(`saw ${http1Request}`)
})

test('listening fails if the address is in use', async () => {
  const { port } = await startEchoServer()
  const second = serve({ routes: echoRoutes, log: silentLog })

  await expect(second.listen('127.0.0.1', port)).rejects.toThrow('EADDRINUSE')
})
