import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import { connect as connectTls, createServer, type ConnectionOptions, type TLSSocket } from 'node:tls'
import { connect } from 'synod'
import { askForIntroduction, createSecretServer, deriveKeys } from 'synod/internal/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority } from '../fixtures/certificates.ts'
import type { machine } from '../fixtures/ledger.ts'

// Goal: both sides refuse a TLS handshake that did not use the key. Method: each side meets a mock of the other.

const secret = 's'.repeat(32)
const keys = deriveKeys([secret], 'member')
const offer = { identity: `synod member ${keys[0]?.id}`, psk: keys[0]?.value.export() ?? Buffer.alloc(0) }
const timeout = 30_000

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** A server that ignores the offered key, and completes each handshake with a certificate. It records its input. */
async function serverWithCertificate(): Promise<{ port: number; received: string[] }> {
  const { certificate, key } = new TestAuthority().issue({ members: ['a'] })
  const received: string[] = []
  const server = createServer({ cert: certificate, key }, (socket) => {
    socket.on('error', () => socket.destroy())
    socket.on('data', (bytes: Buffer) => {
      received.push(bytes.toString())
      socket.destroy()
    })
  })
  return { port: await listen(server), received }
}

test('a member sends nothing to a server that answers with a certificate', async () => {
  const { port, received } = await serverWithCertificate()

  const asked = askForIntroduction({ host: '127.0.0.1', port, secure: true }, timeout, { keys })

  await expect(asked).rejects.toThrow('it uses certificates, but this member has a secret')
  expect(received).toEqual([])
})

test('a client sends nothing to a server that answers with a certificate', async () => {
  const { port, received } = await serverWithCertificate()
  await using client = connect<typeof machine>([`127.0.0.1:${port}`], { secret, timeout })

  await expect(client.commands.add('entry')).rejects.toThrow('it uses certificates, but this client has a secret')
  expect(received).toEqual([])
})

/**
 * Starts a member's server, which sends the dialer's role on each connection that it accepts. `dial` returns what a
 * dialer with these options has received, and the session that it could offer next time.
 */
async function serverWithSecret(ticketKeys?: Buffer) {
  const events = {
    accepted: (socket: TLSSocket, role: string) => void socket.end(role),
    refused: (socket: TLSSocket) => void socket.destroy(),
  }
  const port = await listen(createSecretServer({ keys }, ticketKeys === undefined ? {} : { ticketKeys }, events))
  return async (options: ConnectionOptions) => dial(port, options)
}

async function dial(port: number, options: ConnectionOptions): Promise<{ response: string; session?: Buffer }> {
  const socket = connectTls({
    host: '127.0.0.1',
    port,
    ciphers: 'TLS_AES_128_GCM_SHA256',
    rejectUnauthorized: false,
    ...options,
  })
  const outcome: { response: string; session?: Buffer } = { response: '' }
  socket.on('session', (session) => (outcome.session = session))
  socket.on('data', (bytes: Buffer) => (outcome.response += bytes.toString()))
  socket.on('error', () => (outcome.response += 'refused'))

  await new Promise((resolve) => socket.on('close', resolve))
  return outcome
}

test('a listener accepts only the right key, and only over TLS 1.3', async () => {
  const dialWith = await serverWithSecret()
  const [clientKey] = deriveKeys([secret], 'client')
  const withClientKey = { ...offer, psk: clientKey?.value.export() ?? Buffer.alloc(0) }
  const tls12 = { maxVersion: 'TLSv1.2', ciphers: 'PSK' } as const

  expect(await dialWith({ pskCallback: () => offer })).toMatchObject({ response: 'member' })
  expect(await dialWith({})).toMatchObject({ response: 'refused' })
  expect(await dialWith({ pskCallback: () => withClientKey })).toMatchObject({ response: 'refused' })
  expect(await dialWith({ pskCallback: () => offer, ...tls12 })).toMatchObject({ response: 'refused' })
})

test('a listener does not resume a session without the key', async () => {
  const dialWith = await serverWithSecret()
  const { session } = await dialWith({ pskCallback: () => offer })
  expect(session).toBeDefined()

  expect(await dialWith({ session })).toMatchObject({ response: 'refused' })
})

test('a listener does not resume the session of a retired secret, even if it could read the ticket', async () => {
  const ticketKeys = Buffer.alloc(48, 1)
  const retired = { identity: 'retired', psk: Buffer.alloc(32, 2) }
  // A ticket is offered as an identity too, and must not get the key.
  const pskCallback = (_: TLSSocket, identity: string) => (identity === retired.identity ? retired.psk : null)
  const formerServer = createServer({ ticketKeys, ciphers: 'TLS_AES_128_GCM_SHA256', pskCallback }, (socket) =>
    socket.end('former'),
  )
  const formerPort = await listen(formerServer)
  const { session } = await dial(formerPort, { pskCallback: () => retired })
  expect(await dial(formerPort, { session })).toMatchObject({ response: 'former' })

  const dialWith = await serverWithSecret(ticketKeys)

  expect(await dialWith({ session })).toMatchObject({ response: 'refused' })
})
