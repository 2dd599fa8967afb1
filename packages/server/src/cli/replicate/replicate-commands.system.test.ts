import { generateKeyPairSync } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { replicate, restoreFromBackup, versioned, type Replicated, type ReplicateOptions } from 'synod'
import { saveBackup } from 'synod/internal/replicate/admin'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { TestAuthority } from '../../../test/fixtures/certificates.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runHere, temporaryFolder, type Ended } from '../../../test/fixtures/processes.ts'

// Goal: an operator needs no code to run a cluster of replicate(). Method: members and commands in this process.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output.

type Options = ReplicateOptions<number, number, number, unknown>

/** The replicated state is a sum, to which each command adds. */
const machine = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
const longTimeout = { timeout: 30_000 }

/**
 * Up to five members, named a to e. A string of letters names several: `'ab'` means a and b. Each member uses two
 * consecutive ports, beginning at `port`.
 */
class Cluster {
  private readonly folder = temporaryFolder()
  private readonly running: Replicated<number, number, number>[] = []
  private readonly port: number

  constructor(port: number) {
    this.port = port
    onTestFinished(async () => {
      await Promise.all(this.running.map(async (member) => member.close()))
      this.folder[Symbol.dispose]()
    })
  }

  /** A path in the cluster's folder. With `contents`, it also writes the file. */
  path(name: string, contents?: string): string {
    const path = join(this.folder.path, name)
    if (contents !== undefined) writeFileSync(path, contents)
    return path
  }

  peerAddress(node: string): string {
    return `127.0.0.1:${this.peerPort(node)}`
  }

  private clientAddress(node: string): string {
    return `127.0.0.1:${this.peerPort(node) + 1}`
  }

  private peerPort(node: string): number {
    return this.port + 2 * 'abcde'.indexOf(node)
  }

  options(node: string, initialMembers: string): Options {
    const members = Object.fromEntries(initialMembers.split('').map((name) => [name, this.peerAddress(name)]))
    return { node, members, machine, data: this.path(node), clients: { listen: this.clientAddress(node) } }
  }

  /** Starts `node` and waits until it is ready. `start('a', 'a')` is a cluster whose only initial member is a. */
  async start(
    node: string,
    initialMembers: string,
    more: Partial<Options> = {},
  ): Promise<Replicated<number, number, number>> {
    const member = await replicate({ ...this.options(node, initialMembers), ...more })
    this.running.push(member)
    await vi.waitUntil(() => member.ready, longTimeout)
    return member
  }

  /** Runs `synod replicate` with the members in `at` as its endpoints. */
  async run(at: string, ...args: string[]): Promise<Ended> {
    const endpoints = at.split('').map((node) => this.clientAddress(node))
    return runHere(['replicate', ...args, `--endpoints=${endpoints.join(',')}`, '--dial-timeout=30s'])
  }
}

/** Matches a command that has failed with this exit code, and with this text in its error. */
function failure(code: number, text: string): object {
  return { code, stdout: '', stderr: expect.stringContaining(text) }
}

test('an operator can see the status, finalize an upgrade, and save a backup that restores', async () => {
  const cluster = new Cluster(await freePorts(4))
  const a = await cluster.start('a', 'a', { holdUpgrade: true })
  await a.propose(7)

  // Member b is not running, which only causes a warning.
  const { stdout, stderr } = await cluster.run('ba', 'status')
  expect(stdout).toMatch(/^a .* leader +healthy[^]*not finalized: `holdUpgrade` is set on a/m)
  expect(stderr).toContain('warning: cannot connect')

  expect(await cluster.run('a', 'finalize')).toMatchObject({ code: 0 })
  expect(JSON.parse((await cluster.run('a', 'status', '--json')).stdout)).toMatchObject({
    upgrade: { finalized: true },
  })

  const file = cluster.path('backup')
  expect(await cluster.run('a', 'backup', cluster.path('no/backup'))).toMatchObject(failure(1, 'does not exist'))
  expect(await cluster.run('a', 'backup', cluster.path('a'))).toMatchObject(failure(1, 'is a directory'))
  expect(await cluster.run('a', 'backup', file)).toMatchObject({ code: 0 })
  // The member has removed the temporary copy in its data directory.
  expect(existsSync(cluster.path('a/outgoing-backup'))).toBe(false)

  // A download that is cut short leaves no file behind, and does not replace the good backup, which is restored below.
  const truncated = Readable.from([readFileSync(file).subarray(0, -1)])
  await expect(saveBackup(file, truncated, new AbortController().signal)).rejects.toThrow('damaged')
  expect(readdirSync(cluster.path('.'))).toEqual(['a', 'backup'])

  await restoreFromBackup(cluster.options('b', 'b'), file)
  expect(await (await cluster.start('b', 'b')).read()).toBe(7)

  // Invalid changes are refused. The restored member belongs to a new cluster.
  expect(await cluster.run('ab', 'remove', 'a')).toMatchObject(failure(1, 'different clusters'))
  expect(await cluster.run('a', 'remove', 'x')).toMatchObject(failure(1, 'member x does not exist'))
  expect(await cluster.run('a', 'add', '', 'localhost:1')).toMatchObject(failure(1, 'name'))
})

test('status reports a failed migration', async () => {
  const cluster = new Cluster(await freePorts(2))
  const a = await cluster.start('a', 'a')
  await a.propose(7)
  expect((await cluster.run('a', 'status')).stdout).not.toContain('switch')

  await a.close()
  const failing = versioned({
    ...machine,
    version: 1,
    previous: machine,
    migrate(): number {
      throw new Error('the sum is odd')
    },
  })
  await cluster.start('a', 'a', { machine: failing })

  await expect
    .poll(async () => (await cluster.run('a', 'status')).stdout, longTimeout)
    .toContain('the switch to machine version 1 has failed: the sum is odd')
})

test('failed timers are shown, retried and dropped', async () => {
  const cluster = new Cluster(await freePorts(2))
  // The command 0 sets the timers t and u. Each is due at once and adds -1, which fails until the sum has been raised.
  const withTimers = versioned({
    version: 1,
    initial: () => 0,
    apply(sum: number, add: number, { schedule }) {
      if (add === 0) for (const name of ['t', 'u']) schedule(name, 0, -1)
      if (sum + add < 0) throw new RangeError('the sum is negative')
      return sum + add
    },
  })
  const a = await cluster.start('a', 'a', { machine: withTimers })

  await a.propose(0)
  await expect.poll(() => a.prometheusMetrics(), longTimeout).toContain('timers_failed 2')

  expect((await cluster.run('a', 'status')).stdout).toContain('timers: 2 failed, 0 waiting')
  expect((await cluster.run('a', 'timers')).stdout).toMatch(/^t +failed .* RangeError: the sum is negative$/m)

  await a.propose(5)
  const retried = await cluster.run('a', 'retry-timers', 't')
  const dropped = await cluster.run('a', 'drop-timers', 'u', 'x')

  expect(retried).toMatchObject({ code: 0, stdout: '1 timer retried\n' })
  expect(dropped).toMatchObject({ code: 1, stdout: '1 timer dropped\n', stderr: expect.stringContaining('named "x"') })
  // The retried timer has subtracted 1 from 5, and the dropped one has not.
  await expect.poll(async () => a.read(), longTimeout).toBe(4)
  expect(JSON.parse((await cluster.run('a', 'timers', '--json')).stdout)).toEqual({ timers: [] })
  expect(await cluster.run('a', 'drop-timers', '')).toMatchObject(failure(1, '1 to 256 characters'))
})

// With `holdUpgrade`, the cluster keeps the rules of earlier Synod releases, which drop a timer that fails.
test('the list of timers warns while failures are not kept', async () => {
  const cluster = new Cluster(await freePorts(2))
  await cluster.start('a', 'a', { holdUpgrade: true })

  const held = await cluster.run('a', 'timers')
  await cluster.run('a', 'finalize')
  const finalized = await cluster.run('a', 'timers')

  expect(held.stderr).toContain('drops timers that fail')
  expect(finalized).toMatchObject({ code: 0, stderr: '' })
})

test('a member is added, promoted and removed', async () => {
  const cluster = new Cluster(await freePorts(4))
  const a = await cluster.start('a', 'a')

  const added = await cluster.run('a', 'add', 'b', cluster.peerAddress('b'), '--non-voting', '--json')
  // The command prints the new member's options, which include the members.
  const b = await cluster.start('b', '', JSON.parse(added.stdout) as Partial<Options>)
  expect((await cluster.run('b', 'status')).stdout).toMatch(/^b .* non-voter/m)

  await expect.poll(async () => cluster.run('a', 'promote', 'b'), longTimeout).toMatchObject({ code: 0 })

  await expect.poll(async () => cluster.run('ba', 'remove', 'b'), longTimeout).toMatchObject({ code: 0 })
  expect((await b.closed)?.code).toBe('removed')
  expect(a.members).toHaveLength(1)
})

test("with TLS, only a member's certificate is accepted", async () => {
  const cluster = new Cluster(await freePorts(2))
  const authority = new TestAuthority()
  const memberCertificate = authority.issue({ members: ['a'] })
  const flags = ({ certificate, key }: typeof memberCertificate): string[] => [
    `--cacert=${cluster.path('ca', authority.pem)}`,
    `--cert=${cluster.path('cert', certificate)}`,
    `--key=${cluster.path('key', key)}`,
  ]
  await cluster.start('a', 'a', {
    tls: { cert: memberCertificate.certificate, key: memberCertificate.key, ca: authority.pem },
  })

  expect(await cluster.run('a', 'status', ...flags(memberCertificate))).toMatchObject({ code: 0 })
  // Without --cacert.
  expect(await cluster.run('a', 'status', ...flags(memberCertificate).slice(1))).toMatchObject(failure(2, '--cacert'))
  expect(await cluster.run('a', 'status')).toMatchObject(failure(1, 'peer.crt and peer.key as --cacert'))

  const nonMember = authority.issue({ members: [] })
  const asNonMember = await cluster.run('a', 'backup', cluster.path('backup'), ...flags(nonMember))
  expect(asNonMember).toMatchObject(failure(1, "requires a member's certificate"))
})

test('with PBFT, a request goes to all endpoints', async () => {
  const cluster = new Cluster(await freePorts(10))
  const pem = {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  } as const
  const keys = ['a', 'b', 'c', 'd'].map((node) => Object.assign(generateKeyPairSync('ed25519', pem), { node }))
  const publicKeys = Object.fromEntries(keys.map(({ node, publicKey }) => [node, publicKey]))
  await Promise.all(
    keys.map(async ({ node, privateKey: key }) =>
      cluster.start(node, 'abcd', { engine: 'pbft', signing: { key, publicKeys }, holdUpgrade: true }),
    ),
  )

  // Three of the four members are a quorum, but only if each of them gets the request.
  expect(await cluster.run('abc', 'finalize')).toMatchObject({ code: 0 })

  const key = cluster.path('e.pem', generateKeyPairSync('ed25519', pem).publicKey)
  expect(await cluster.run('abc', 'add', 'e', cluster.peerAddress('e'), '--public-key', key)).toMatchObject({ code: 0 })
})
