import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { Network } from './proxy.ts'

// Tests the chaos runs' proxy with real sockets. Member a dials member b through it.

const opened: { close(): unknown }[] = []

afterEach(async () => {
  for (const resource of opened.splice(0)) await resource.close()
})

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32LE(value)
  return bytes
}

/**
 * The greeting that opens a connection between peers, as docs/contribute/formats.md defines it. The proxy reads the
 * sender's ID from it.
 */
function greeting(from: string): Buffer {
  const text = (value: string): Buffer => Buffer.concat([u32(value.length), Buffer.from(value)])
  const clusterId = '0123456789abcdef'
  const channel = 0
  const lowestVersion = 1
  const highestVersion = 1

  const body = Buffer.concat([text(clusterId), text(from), text('b'), text('disk'), Buffer.of(channel)])
  return Buffer.concat([Buffer.from('SYNP'), u32(lowestVersion), u32(highestVersion), u32(body.length), body])
}

/** Starts a server on a free local port. */
async function startServer(): Promise<{ server: Server; target: { host: string; port: number } }> {
  const server = createServer()
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = server.address()
  if (address === null || typeof address === 'string') throw new Error('no address')
  return { server, target: { host: '127.0.0.1', port: address.port } }
}

/** Connects a (`dialer`) to b (`listener`) through the proxy, and records what each receives after the greeting. */
async function connected(): Promise<{
  network: Network
  dialer: Socket
  listener: Socket
  received: Record<'a' | 'b', string>
}> {
  const { server, target } = await startServer()

  const network = new Network()
  network.introduce('id-of-a', 'a')
  const proxyPort = await network.listen('b', target)
  const dialer = connect(proxyPort, '127.0.0.1')
  opened.push({ close: () => dialer.destroy() }, network, server)

  const hello = greeting('id-of-a')
  // Send one byte at a time, so that the proxy must reassemble the greeting.
  for (const byte of hello) dialer.write(Buffer.from([byte]))
  const [listener] = (await once(server, 'connection')) as [Socket]

  const received = { a: '', b: '' }
  dialer.on('data', (chunk: Buffer) => (received.a += chunk.toString('latin1')))
  listener.on('data', (chunk: Buffer) => (received.b += chunk.toString('latin1')))
  await expect.poll(() => received.b).toBe(hello.toString('latin1'))
  received.b = ''
  return { network, dialer, listener, received }
}

test('bytes pass both ways', async () => {
  const { dialer, listener, received } = await connected()

  dialer.write('ping')
  await expect.poll(() => received.b).toBe('ping')

  listener.write('pong')
  await expect.poll(() => received.a).toBe('pong')
})

test('a cut direction buffers its bytes until it is healed, while the other direction works', async () => {
  const { network, dialer, listener, received } = await connected()
  network.cut('a', 'b')

  dialer.write('held')
  // Two deliveries in the other direction give the held bytes time to arrive, if the cut were to leak.
  for (const word of ['one', 'two']) {
    listener.write(word)
    await expect.poll(() => received.a).toContain(word)
  }
  expect(received.b).toBe('')

  network.heal()
  await expect.poll(() => received.b).toBe('held')
})

test('the reverse direction of a connection can be cut', async () => {
  const { network, dialer, listener, received } = await connected()
  network.cut('b', 'a')

  listener.write('held')
  dialer.write('passes')
  await expect.poll(() => received.b).toBe('passes')
  expect(received.a).toBe('')

  network.heal()
  await expect.poll(() => received.a).toBe('held')
})

test('a cut applies backpressure to the sender', async () => {
  const { network, dialer, received } = await connected()
  network.cut('a', 'b')

  const size = 16 * 1024 * 1024
  dialer.write(Buffer.alloc(size, 'x'))
  // The kernel buffers a few MiB and the proxy one. The rest stays with the sender, however long it waits.
  await sleep(500)
  expect(dialer.writableLength).toBeGreaterThan(0)

  network.heal()
  await expect.poll(() => received.b.length).toBe(size)
})

test('delayed bytes keep their order', async () => {
  const { network, dialer, received } = await connected()
  const delayMs = 30
  network.delay('a', 'b', delayMs)

  dialer.write('first ')
  // The pause makes the proxy receive two chunks.
  await sleep(5)
  dialer.write('second')

  await expect.poll(() => received.b).toBe('first second')
})

test('a reset breaks the connections on both sides', async () => {
  const { network, dialer, listener } = await connected()
  expect(network.connections).toBe(1)

  const closed = [once(dialer, 'close'), once(listener, 'close')]
  network.reset()
  await Promise.all(closed)

  await expect.poll(() => network.connections).toBe(0)
})

test('a connection whose target is gone is closed', async () => {
  const network = new Network()
  const { server, target } = await startServer()
  server.close()

  const proxyPort = await network.listen('b', target)
  const dialer = connect(proxyPort, '127.0.0.1')
  opened.push(network)
  dialer.write(greeting('id-of-a'))
  await once(dialer, 'close')

  expect(network.connections).toBe(0)
})
