import { inspect } from 'node:util'
import { connect, repairFromPeers, replicate, type Logger } from 'synod'
import { expect, onTestFinished, test, vi } from 'vitest'
import { today } from 'synod/internal/runtime'
import { TestAuthority } from '../fixtures/certificates.ts'
import { machine } from '../fixtures/ledger.ts'
import { despiteSpawns } from '../fixtures/ports.ts'
import { Cluster, longTimeout, type Options } from '../fixtures/replicate/sum-cluster.ts'

// Goal: `secret` secures a cluster and its clients, can be rotated, and explains every mismatch. Method: real members
// of a ledger in this process, which record what they log.

const oldSecret = 'old-secret-of-the-members-0123456789'
const newSecret = 'new-secret-of-the-members-0123456789'
const clientSecret = 'secret-of-the-clients-0123456789abcd'

type Security = Pick<Options, 'secret' | 'tls' | 'clients' | 'join' | 'timeout'>

function certificatesOf(node: string): NonNullable<Options['tls']> {
  const authority = new TestAuthority()
  const { certificate, key } = authority.issue({ members: [node] })
  return { cert: certificate, key, ca: authority.pem }
}

/** Starts a member without waiting for its peers. `lines` gets everything that it logs. */
async function start(cluster: Cluster, node: string, among: string, security: Security) {
  const lines: string[] = []
  const recorder = (level: string) => (text: string, fields?: object) =>
    void lines.push(`${level}: ${text} ${inspect(fields)}`)
  const log: Logger = {
    debug: recorder('debug'),
    info: recorder('info'),
    warn: recorder('warn'),
    error: recorder('error'),
  }

  const { data, members } = cluster.options(node, among.split(''))
  const member = await despiteSpawns(async () =>
    replicate({ node, data, members, machine, log, electionTimeout: 300, create: today(), ...security }),
  )
  onTestFinished(async () => member.close())

  return { member, lines }
}

async function expectLogged(lines: readonly string[], text: string): Promise<void> {
  await vi.waitFor(() => expect(lines.join('\n')).toContain(text), longTimeout)
}

function clientOf(cluster: Cluster, nodes: string, options: Parameters<typeof connect>[1]) {
  const addresses = nodes.split('').map((node) => cluster.clientAddress(node))
  const client = connect<typeof machine>(addresses, { ...longTimeout, ...options })
  onTestFinished(async () => client.close())
  return client
}

test('two rolling restarts rotate the secret without a failed call or a refusal in the log', async () => {
  const cluster = await Cluster.withPortsFor(3)
  const nodes = ['a', 'b', 'c']
  const startWith = async (node: string, secret: string) =>
    start(cluster, node, 'abc', { secret, clients: { listen: cluster.clientAddress(node), secret: clientSecret } })
  const running = await Promise.all(nodes.map(async (node) => startWith(node, oldSecret)))
  const logs = running.map(({ lines }) => lines)
  const client = clientOf(cluster, 'abc', { secret: clientSecret })
  let calls = 0
  const call = async (): Promise<void> => expect(await client.commands.add('entry')).toBe(calls++)
  await call()

  for (const secret of [`${newSecret},${oldSecret}`, newSecret]) {
    for (const [i, node] of nodes.entries()) {
      // While one member is down, the other two must accept each other, although their lists may differ.
      await running[i]?.member.close()
      await call()

      const restarted = await startWith(node, secret)
      running[i] = restarted
      logs.push(restarted.lines)
      expect(await restarted.member.queries.all()).toHaveLength(calls)
    }
  }

  expect(logs.flat().join('\n')).not.toMatch(/different secret|secret is different/)
})

test('a member joins with a list of which the cluster knows only the second secret', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await start(cluster, 'a', 'a', { secret: oldSecret })
  await a.member.commands.add('entry')
  await a.member.addMember('b', cluster.peerAddress('b'))

  const b = await start(cluster, 'b', 'ab', { secret: [newSecret, oldSecret], join: true })

  expect(await b.member.queries.all()).toEqual(['entry'])
})

test('a repair asks the other members with the secret', async () => {
  const cluster = await Cluster.withPortsFor(3)
  const startOne = async (node: string) => start(cluster, node, 'abc', { secret: oldSecret })
  const [a, , c] = await Promise.all([startOne('a'), startOne('b'), startOne('c')])
  await a.member.commands.add('entry')
  await c.member.close()
  const { data, members } = cluster.options('c', ['a', 'b', 'c'])
  const options = { node: 'c', data, members, machine }

  await expect(repairFromPeers(options)).rejects.toThrow('it requires TLS')
  await expect(repairFromPeers({ ...options, secret: newSecret })).rejects.toThrow('it has a different secret')
  await expect(repairFromPeers({ ...options, secret: oldSecret })).resolves.toContain('before-repair-1')
})

test.each(['a', 'ab'])('the members "%s" can restart with a secret after running without TLS', async (among) => {
  const cluster = await Cluster.withPortsFor(2)
  const startAll = async (security: Security) =>
    Promise.all(among.split('').map(async (node) => start(cluster, node, among, security)))
  const before = await startAll({})
  await before[0]?.member.commands.add('before')
  await Promise.all(before.map(async ({ member }) => member.close()))

  const [a] = await startAll({ secret: newSecret })
  await a?.member.commands.add('after')

  expect(await a?.member.queries.all()).toEqual(['before', 'after'])
})

test('a member with a secret refuses a peer at a recorded http:// URL that has none', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const [before, b] = await Promise.all([start(cluster, 'a', 'ab', {}), start(cluster, 'b', 'ab', {})])
  await before.member.commands.add('entry')
  await before.member.close()

  const a = await start(cluster, 'a', 'ab', { secret: newSecret })

  await expectLogged(a.lines, 'it does not use TLS, but this member has a secret')
  await expectLogged(b.lines, 'it requires TLS, but this member has neither a secret nor certificates')
  expect(a.lines.join('\n')).not.toContain('connected to b')
})

test('members with different secrets say so, without showing them', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await start(cluster, 'a', 'ab', { secret: [oldSecret, clientSecret], timeout: 50 })
  const b = await start(cluster, 'b', 'ab', { secret: newSecret })

  await vi.waitFor(async () => {
    await expect(a.member.commands.add('entry')).rejects.toThrow('it has a different secret')
  }, longTimeout)
  await expectLogged(b.lines, "its secret is different from this member's `secret`")

  const client = clientOf(cluster, 'a', { secret: clientSecret })
  const printed = inspect([a.member, b.member, a.lines, b.lines, client], {
    depth: 6,
    showHidden: true,
    maxArrayLength: null,
  })
  expect(printed).not.toContain('secret-of-the')
})

test('a member with a secret and one with certificates say so', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await start(cluster, 'a', 'ab', { secret: newSecret })
  const b = await start(cluster, 'b', 'ab', { tls: certificatesOf('b') })

  await expectLogged(a.lines, 'it uses certificates, but this member has a secret')
  await expectLogged(a.lines, 'it offered no secret')
  await expectLogged(b.lines, 'it may have a secret instead of certificates')
})

test("a client needs one of the clients' secrets", async () => {
  const cluster = await Cluster.withPortsFor(1)
  const clients = { listen: cluster.clientAddress('a'), secret: [newSecret, clientSecret] }
  const a = await start(cluster, 'a', 'a', { secret: oldSecret, clients })
  const addWith = async (options: Parameters<typeof connect>[1]): Promise<number> =>
    clientOf(cluster, 'a', options).commands.add('entry')

  expect(await addWith({ secret: `${clientSecret}\n` })).toBe(0)
  expect(await addWith({ secret: ['x'.repeat(32), newSecret] })).toBe(1)

  await expect(addWith({ secret: oldSecret })).rejects.toThrow("`connect` needs the member's `clients.secret`")
  await expectLogged(a.lines, "its secret is different from this member's `clients.secret`")
  await expect(addWith({})).rejects.toThrow('the member requires TLS and a secret')
  await expect(addWith({ tls: certificatesOf('a') })).rejects.toThrow('it may require a secret instead of certificates')
})

test.each([
  { kind: 'certificates', security: () => ({ tls: certificatesOf('a') }), reason: 'it uses certificates' },
  { kind: 'no TLS', security: () => ({}), reason: 'it does not use TLS' },
])('a client with a secret refuses a member with $kind', async ({ security, reason }) => {
  const cluster = await Cluster.withPortsFor(1)
  await start(cluster, 'a', 'a', { ...security(), clients: { listen: cluster.clientAddress('a') } })

  const call = clientOf(cluster, 'a', { secret: clientSecret }).commands.add('entry')

  await expect(call).rejects.toMatchObject({
    detail: { code: 'denied' },
    message: expect.stringContaining(`${reason}, but this client has a secret`),
  })
})

test("the port for peers refuses the clients' secret", async () => {
  const cluster = await Cluster.withPortsFor(1)
  const clients = { listen: cluster.clientAddress('a'), secret: clientSecret }
  const a = await start(cluster, 'a', 'a', { secret: oldSecret, clients })
  await using client = connect<typeof machine>([cluster.peerAddress('a')], { ...longTimeout, secret: clientSecret })

  await expect(client.commands.add('entry')).rejects.toThrow('it does not accept this secret')
  await expectLogged(a.lines, 'it is a client, but no `clients.secret` is set for this address')
})
