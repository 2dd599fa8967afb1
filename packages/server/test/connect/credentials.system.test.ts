import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls, createServer } from 'node:tls'
import { promisify } from 'node:util'
import { connect, replicate, type ReplicateTls } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority } from '../fixtures/certificates.ts'
import { machine, rejected } from '../fixtures/ledger.ts'
import { despiteSpawns, freePorts } from '../fixtures/ports.ts'
import { until } from '../fixtures/until.ts'

// Goal: a `replicate()` member and a `connect()` client accept only the right certificates from each other. Method: one
// real member on loopback, with certificates from a test CA.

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
const workerTls = credentials({ name: 'a' })

function temporaryDirectory(): string {
  const data = mkdtempSync(join(tmpdir(), 'synod-connect-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  return data
}

/** Starts member a of a ledger. `address` is where it serves clients. */
async function start(tls?: ReplicateTls): Promise<{ address: string; peerPort: number; warnings: string[] }> {
  const peerPort = await freePorts(2)
  const address = `127.0.0.1:${peerPort + 1}`
  const warnings: string[] = []
  const ignore = (): void => undefined
  const log = { debug: ignore, info: ignore, error: ignore, warn: (text: string) => void warnings.push(text) }

  const options = { node: 'a', data: temporaryDirectory(), members: { a: `127.0.0.1:${peerPort}` }, machine, log }
  const member = await despiteSpawns(async () =>
    replicate({ ...options, clients: { listen: address }, ...(tls && { tls }) }),
  )
  onTestFinished(async () => member.close())

  return { address, peerPort, warnings }
}

/** Sends one command through a new client. Returns its result, which is the entry's index, or its error. */
async function add(address: string, tls?: ReplicateTls): Promise<unknown> {
  await using client = connect<typeof machine>([address], { tls, timeout: 30_000 })
  return await client.commands.add('entry').catch((error: unknown) => error)
}

const denied = (reason: string): object => ({ ...rejected('denied'), message: expect.stringContaining(reason) })

test("a member with TLS serves only clients with its CA's certificates", async () => {
  const { address } = await start(memberTls)
  const other = new TestAuthority('another authority')

  expect(await add(address)).toMatchObject(denied('requires TLS'))
  expect(await add(address, credentials({}, other))).toMatchObject(
    denied('this client: its certificate was issued by an untrusted CA'),
  )
  expect(await add(address, credentials({ from: -3, to: -2 }))).toMatchObject(denied('has expired'))
  expect(await add(address, { ...workerTls, ca: other.pem })).toMatchObject(denied('untrusted CA'))
  expect(await add(address, workerTls)).toBe(0)
})

test("a client's certificate is not accepted as an administrator's, a peer's or a server's", async () => {
  const { address, peerPort, warnings } = await start(memberTls)
  const worker = await connectAdmin(address, { tls: workerTls })
  const admin = await connectAdmin(address, { tls: memberTls })

  // As an administrator. The operation `constructor` does not exist, so a caller who is let in gets the error
  // `undeclared`.
  await expect(worker.call('constructor')).rejects.toMatchObject(rejected('denied'))
  await expect(admin.call('constructor')).rejects.toMatchObject(rejected('undeclared'))

  // As a peer.
  const peer = connectTls({ host: '127.0.0.1', port: peerPort, servername: 'a.example', ...workerTls })
  peer.on('error', () => peer.destroy()).resume()
  await until(() => warnings.some((text) => text.includes('its certificate names no member')))

  // As a server.
  const server = createServer(workerTls, (socket) =>
    socket
      .on('error', () => socket.destroy())
      .resume()
      .end('?'),
  )
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  expect(await add(`127.0.0.1:${Object(server.address()).port}`, workerTls)).toMatchObject(
    denied('not issued to a member'),
  )
})

test('a member without TLS serves clients only on loopback', async () => {
  const { address } = await start()
  expect(await add(address, workerTls)).toMatchObject(denied('it does not use TLS'))

  // A member can listen neither beyond loopback, nor on the address that the first member uses. The third start shows
  // that these two failures have not left the data directory locked.
  const options = {
    node: 'a',
    data: temporaryDirectory(),
    members: { a: `127.0.0.1:${await freePorts(1)}` },
    machine,
    insecure: true,
  }
  const listen = address.replace('127.0.0.1', '0.0.0.0')
  await expect(replicate({ ...options, clients: { listen } })).rejects.toThrow('is not a loopback address')
  await expect(replicate({ ...options, clients: { listen: address } })).rejects.toMatchObject({ code: 'address' })
  const withoutClients = await despiteSpawns(async () => replicate(options))
  await withoutClients.close()

  expect(() => connect([`http://${address}`])).toThrow('is not host:port')
  expect(() => connect([address], { tls: { ...workerTls, ca: 'ca.crt' } })).toThrow('contents of PEM files')
})

test('a process loads neither SQLite nor TLS, and exits without closing its client', async () => {
  const { address } = await start()
  const program = `
    import { connect } from 'synod'
    const client = connect(['${address}'], { timeout: 30_000 })
    const events = client.subscribe()
    setTimeout(() => client.commands.add('entry'), 500).unref()
    for await (const { event } of events) {
      console.log(event, process.moduleLoadList.filter((name) => /^NativeModule (sqlite|tls)$/.test(name)))
      break
    }`
  const flags = ['-C', '@synod/source', '--input-type=module', '-e', program]

  const { stdout } = await promisify(execFile)(process.execPath, flags, { cwd: import.meta.dirname })

  expect(stdout).toBe('entry []\n')
})
