import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { connect as connectTls, createServer } from 'node:tls'
import { connect, type ReplicateTls } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority } from '../fixtures/certificates.ts'
import { startRealMember } from '../fixtures/connect/real-ledger-member.ts'
import { rejected, type machine } from '../fixtures/ledger.ts'
import { until } from '../fixtures/until.ts'

// Goal: a `replicate()` member and a `connect()` client accept only the right certificates from each other. Method: one
// real member on loopback, with certificates from a test CA. It runs a ledger, whose command `add` appends an entry.

const authority = new TestAuthority()

/**
 * A certificate from `issuer`, whose holder trusts `authority`. `wanted` may give its names, and its validity as `from`
 * and `to`, in days from now.
 */
function credentials(wanted: Parameters<TestAuthority['issue']>[0], issuer = authority): ReplicateTls {
  const { certificate: cert, key } = issuer.issue(wanted)
  return { cert, key, ca: authority.pem }
}

const memberTls = credentials({ members: ['a'], hosts: ['a.example'] })
/** A client's certificate. Its common name equals the member's name, but it was not issued to a member. */
const clientTls = credentials({ name: 'a' })

/** Sends one command through a new client. Returns its result, which is the entry's index, or its error. */
async function tryCommand(address: string, tls?: ReplicateTls): Promise<unknown> {
  await using client = connect<typeof machine>([address], { tls, timeout: 30_000 })
  return await client.commands.add('entry').catch((error: unknown) => error)
}

/** Matches a rejection with the code `denied`, whose message contains `reason`. */
const denied = (reason: string): object => ({ ...rejected('denied'), message: expect.stringContaining(reason) })

test("a member with TLS serves only clients with its CA's certificates", async () => {
  const { address } = await startRealMember(memberTls)
  const otherAuthority = new TestAuthority('another authority')
  const fromOtherAuthority = credentials({}, otherAuthority)
  const expired = credentials({ from: -3, to: -2 })
  const trustingOtherAuthority = { ...clientTls, ca: otherAuthority.pem }

  expect(await tryCommand(address)).toMatchObject(denied('requires TLS'))
  expect(await tryCommand(address, fromOtherAuthority)).toMatchObject(
    denied('this client: its certificate was issued by an untrusted CA'),
  )
  expect(await tryCommand(address, expired)).toMatchObject(denied('has expired'))
  expect(await tryCommand(address, trustingOtherAuthority)).toMatchObject(denied('untrusted CA'))
  // The command returns the index of its entry, so none of the refused ones was applied.
  expect(await tryCommand(address, clientTls)).toBe(0)
})

test("a client's certificate is not accepted as an administrator's", async () => {
  const { address } = await startRealMember(memberTls)
  const withClientCertificate = await connectAdmin(address, { tls: clientTls })
  const withMemberCertificate = await connectAdmin(address, { tls: memberTls })

  // The operation `constructor` does not exist, so a caller who is let in gets the error `undeclared`.
  await expect(withClientCertificate.call('constructor')).rejects.toMatchObject(rejected('denied'))
  await expect(withMemberCertificate.call('constructor')).rejects.toMatchObject(rejected('undeclared'))
})

test("a client's certificate is not accepted as a peer's", async () => {
  const { peerPort, warnings } = await startRealMember(memberTls)

  const peer = connectTls({ host: '127.0.0.1', port: peerPort, servername: 'a.example', ...clientTls })
  peer.on('error', () => peer.destroy()).resume()

  await until(() => warnings.some((text) => text.includes('its certificate names no member')))
  expect(warnings).toContainEqual(expect.stringContaining('its certificate names no member'))
})

test("a client's certificate is not accepted as a server's", async () => {
  const impostor = createServer(clientTls, (socket) => {
    socket.on('error', () => socket.destroy())
    socket.resume()
    socket.end('?')
  })
  onTestFinished(() => void impostor.close())
  await once(impostor.listen(0, '127.0.0.1'), 'listening')
  const { port } = impostor.address() as AddressInfo

  expect(await tryCommand(`127.0.0.1:${port}`, clientTls)).toMatchObject(denied('not issued to a member'))
})

test('a client with TLS refuses a member without it', async () => {
  const { address } = await startRealMember()

  expect(await tryCommand(address, clientTls)).toMatchObject(denied('it does not use TLS'))
})

test('connect() refuses a URL as an address, and a file name as a certificate', () => {
  const address = '127.0.0.1:8000'

  expect(() => connect([`http://${address}`])).toThrow('is not host:port')
  expect(() => connect([address], { tls: { ...clientTls, ca: 'ca.crt' } })).toThrow('contents of PEM files')
})
