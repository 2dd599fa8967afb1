import { execFile } from 'node:child_process'
import type { X509Certificate } from 'node:crypto'
import { copyFileSync, cpSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { asArgument, certificateFlags } from '../../src/config/certificate-flags.ts'
import { freePorts } from '../fixtures/ports.ts'
import { run, runHere, synod, temporaryFolder } from '../fixtures/processes.ts'
import type { Running } from '../fixtures/processes.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { canUse } from '../../../../scripts/programs.ts'

// Goal: the documented commands create, use, grow and renew a TLS cluster, without a restart and without logging a
// secret. Method: those commands, in their own processes.
// `runHere` runs a `synod` command in this process, `run` runs one in its own, and `synod` starts one in the
// background.

const names = ['a', 'b', 'c'] as const
/** The members after d has been added. */
const grownNames = [...names, 'd']
type Name = string

/** The value of every put, which must appear in no log. */
const secret = 'marker-4f1c9e'

interface Cluster {
  /**
   * The cluster's folder. In it, `made` has the files that `synod certificates create` has written, `certs/NAME` the
   * copies that a member uses, and `data/NAME` that member's data.
   */
  readonly path: string
  readonly members: Map<Name, Running>
  readonly endpoints: string
  /** The flags of a client with its certificate. */
  readonly client: readonly string[]
  /** A member's client port. Its peer port is the next one. */
  readonly port: (member: Name) => number
  /** Sends SIGHUP to each member, and waits until it has reloaded its peer certificate. */
  readonly reload: () => Promise<void>
}

async function startCluster(): Promise<Cluster> {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const { path } = folder
  const created = await runHere([
    'certificates',
    'create',
    `--directory=${path}/made`,
    `--members=${names.map((name) => `${name}=127.0.0.1`).join(',')}`,
  ])
  expect(created.code).toBe(0)

  // Each member gets a copy of its own files, as on separate machines.
  for (const name of names) cpSync(`${path}/made/members/${name}`, `${path}/certs/${name}`, { recursive: true })

  const first = await freePorts(8)
  const port = (member: Name): number => first + 2 * 'abcd'.indexOf(member)
  const initialCluster = names.map((name) => `${name}=https://127.0.0.1:${port(name) + 1}`).join(',')
  const members = new Map<Name, Running>()
  for (const name of names) {
    const member = synod([
      'start',
      `--name=${name}`,
      `--data-dir=${path}/data/${name}`,
      `--initial-cluster=${initialCluster}`,
      `--listen-client-urls=https://127.0.0.1:${port(name)}`,
      '--log-level=debug',
      ...certificateFlags(`${path}/certs/${name}`).map(asArgument),
      '--peer-client-cert-auth',
    ])
    onTestFinished(() => member.kill())
    members.set(name, member)
  }
  await Promise.all([...members.values()].map(async (member) => member.said(/serves clients on/)))

  const clientFolder = `${path}/made/clients/client`
  const client = [
    `--cacert=${clientFolder}/ca.crt`,
    `--cert=${clientFolder}/client.crt`,
    `--key=${clientFolder}/client.key`,
  ]

  const reload = async (): Promise<void> => {
    for (const member of members.values()) {
      const before = [...member.stderr.matchAll(/certificates reloaded \(--peer-cert-file/g)].length
      member.signal('SIGHUP')
      // Wait until the log has that line once more than before.
      await member.said(new RegExp(`(?:certificates reloaded \\(--peer-cert-file[^]*){${before + 1}}`))
    }
  }

  const endpoints = names.map((name) => `127.0.0.1:${port(name)}`).join(',')
  return { path, members, endpoints, client, port, reload }
}

/** The certificate that a port presents. */
async function certificateAt(port: number): Promise<X509Certificate> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
    socket.on('error', () => undefined)
    socket.on('secureConnect', () => {
      const certificate = socket.getPeerX509Certificate()
      socket.destroy()
      if (certificate === undefined) reject(new Error('it presented no certificate'))
      else resolve(certificate)
    })
  })
}

async function etcdctl(args: readonly string[]): Promise<{ readonly failed: boolean; readonly output: string }> {
  return new Promise((resolve) => {
    execFile('etcdctl', args, { env: { PATH: process.env['PATH'], ETCDCTL_API: '3' } }, (error, stdout, stderr) => {
      resolve({ failed: error !== null, output: stdout + stderr })
    })
  })
}

/** Writes the secret to a key, by default as the cluster's first client. Returns the exit code. */
async function put(cluster: Cluster, key: string, clientFlags = cluster.client): Promise<number | null> {
  return (await runHere(['put', key, secret, `--endpoints=${cluster.endpoints}`, ...clientFlags])).code
}

async function expectClientsServed(cluster: Cluster): Promise<void> {
  const { endpoints, client, port } = cluster
  expect(await put(cluster, 'first')).toBe(0)

  // Repeat until each member has published its client URLs.
  let status = { code: 1 as number | null, stdout: '' }
  while (status.code !== 0) status = await runHere(['status', '--cluster', `--endpoints=${endpoints}`, ...client])
  expect(status.stdout.match(/https:\/\/127.0.0.1/g)).toHaveLength(3)

  // etcd's client uses another language and another TLS library.
  if (canUse('etcdctl')) {
    const endpoint = `--endpoints=https://127.0.0.1:${port('a')}`
    expect(await etcdctl([endpoint, ...client, 'get', 'first'])).toEqual({
      failed: false,
      output: `first\n${secret}\n`,
    })
    const short = ['--command-timeout=1s', '--dial-timeout=1s']
    // With only --cacert, and no client certificate, it is refused.
    expect(await etcdctl([endpoint, ...client.slice(0, 1), ...short, 'get', 'first'])).toMatchObject({ failed: true })
  }
}

/** Adds the member d, and starts it with the command that `synod member add` prints. */
async function addFourthMember({ path, members, endpoints, client, port }: Cluster): Promise<void> {
  await runHere(['certificates', 'create', `--directory=${path}/made`, '--members=d=127.0.0.1'])
  cpSync(`${path}/made/members/d`, `${path}/certs/d`, { recursive: true })
  const peer = `https://127.0.0.1:${port('d') + 1}`
  const added = await runHere(['member', 'add', 'd', `--peer-urls=${peer}`, `--endpoints=${endpoints}`, ...client])
  const [, command = ''] = /npx synod (start .*)/.exec(added.stdout) ?? []
  expect(command).not.toContain('insecure')
  const flags = command.replaceAll("'", '').split(' ')

  // The command finds the certificates in its working directory. Those of another member are refused.
  const wrong = await run([...flags, `--data-dir=${path}/data/d`], { directory: `${path}/certs/c` })
  expect(wrong).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/belongs to member c, but --name is d/) as string,
  })

  const fourth = synod([...flags, `--data-dir=${path}/data/d`, '--log-level=debug'], { directory: `${path}/certs/d` })
  onTestFinished(() => fourth.kill())
  members.set('d', fourth)
  await fourth.said(/serves clients on/)
}

/** Copies renewed certificates over the old files, and checks that new connections get them. */
async function renewCertificates(cluster: Cluster): Promise<void> {
  const { path, port, reload } = cluster
  const before = await certificateAt(port('b'))

  await runHere(['certificates', 'create', `--directory=${path}/made`, '--renew'])
  for (const name of grownNames) cpSync(`${path}/made/members/${name}`, `${path}/certs/${name}`, { recursive: true })
  await reload()

  expect((await certificateAt(port('b'))).serialNumber).not.toBe(before.serialNumber)
  expect(await put(cluster, 'renewed')).toBe(0)
}

/** Replaces the CA in three steps, after each of which the cluster must still accept a write. */
async function rotateCa(cluster: Cluster): Promise<void> {
  const { path, client, reload } = cluster

  // The folder `next` gets a new CA, with certificates for all members and for a client.
  const list = grownNames.map((name) => `${name}=127.0.0.1`).join(',')
  await runHere(['certificates', 'create', `--directory=${path}/next`, `--members=${list}`])
  const next = `${path}/next/clients/client`
  const nextClient = [`--cacert=${next}/ca.crt`, `--cert=${next}/client.crt`, `--key=${next}/client.key`]

  // 1. The members trust both CAs.
  const both = readFileSync(`${path}/made/ca.crt`, 'utf8') + readFileSync(`${path}/next/ca.crt`, 'utf8')
  for (const name of grownNames) writeFileSync(`${path}/certs/${name}/ca.crt`, both)
  await reload()
  expect(await put(cluster, 'both are believed')).toBe(0)

  // 2. They present certificates of the new CA.
  for (const name of grownNames) {
    for (const file of ['server.crt', 'server.key', 'peer.crt', 'peer.key'])
      copyFileSync(`${path}/next/members/${name}/${file}`, `${path}/certs/${name}/${file}`)
  }
  await reload()
  expect(await put(cluster, 'certificates of the next one', nextClient)).toBe(0)

  // 3. They trust only the new CA.
  for (const name of grownNames) copyFileSync(`${path}/next/ca.crt`, `${path}/certs/${name}/ca.crt`)
  await reload()
  expect(await put(cluster, 'the next one alone', nextClient)).toBe(0)

  // A client that trusts the new CA, but still has its old --cert and --key, is refused.
  const withOldCertificate = [`--cacert=${next}/ca.crt`, ...client.slice(1)]
  expect(await put(cluster, 'by a certificate of the old one', withOldCertificate)).not.toBe(0)
}

test('three members over TLS: writes, a new member, renewal and CA rotation, with no secret in a log', async () => {
  const cluster = await startCluster()
  const { path, members } = cluster
  await expectClientsServed(cluster)

  // A member's data directory is private, and it has logged no warning (level 40) about a flag.
  expect(statSync(`${path}/data/a`).mode & 0o777).toBe(0o700)
  expect(members.get('a')?.stderr).not.toContain('"level":40,"msg":"--')

  await addFourthMember(cluster)
  await renewCertificates(cluster)
  await rotateCa(cluster)

  // Stop the members, and search their debug logs for secrets.
  members.get('a')?.signal('SIGTERM')
  expect((await members.get('a')?.ended())?.code).toBe(0)
  for (const [name, member] of members) {
    if (name !== 'a') member.signal('SIGTERM')
    await member.ended()
    expect(member.stderr).not.toContain(secret)
    expect(member.stderr).not.toContain('PRIVATE')
    // Level 20 is debug.
    expect(member.stderr).toContain('"level":20')
  }
})

test('a start with a certificate that cannot be used fails at once, names the flag, and formats nothing', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  const expired = writePair(folder.path, 'expired', authority.issue({ from: -3, to: -1 }))
  writeFileSync(`${folder.path}/ca.crt`, authority.pem)
  const flags = [
    'start',
    `--data-dir=${folder.path}/data`,
    '--listen-client-urls=https://127.0.0.1:0',
    '--initial-cluster=default=http://127.0.0.1:1',
  ]

  const { code, stderr } = await run([...flags, `--cert-file=${expired.cert}`, `--key-file=${expired.key}`])

  expect(stderr).toMatch(/^synod: --cert-file .*expired.crt expired on .*: renew it/m)
  expect(code).toBe(1)
  expect(existsSync(`${folder.path}/data`)).toBe(false)
})

test('the client commands say what is wrong with their files and their URLs', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  const pair = writePair(folder.path, 'a', authority.issue())
  const other = writePair(folder.path, 'b', authority.issue())
  writeFileSync(`${folder.path}/ca.crt`, authority.pem)
  const failure = async (...args: string[]): Promise<string> => (await runHere(['get', 'a', ...args])).stderr

  expect(await failure(`--cert=${pair.cert}`)).toContain('--cert is given without --key')
  expect(await failure(`--cacert=${folder.path}/none`)).toMatch(/--cacert .*none cannot be read: ENOENT/)
  expect(await failure(`--cert=${pair.cert}`, `--key=${other.key}`)).toMatch(
    /--cert .* with --key .* cannot be used: .*mismatch/,
  )
  expect(await failure(`--cacert=${folder.path}/ca.crt`, '--endpoints=http://127.0.0.1:1')).toContain('is plaintext')
  expect(await failure(`--cacert=${folder.path}/ca.crt`, '--endpoints=127.0.0.1:1')).toContain(
    'https://127.0.0.1:1: connect ECONNREFUSED',
  )

  const env = { SYNOD_CACERT: `${folder.path}/none` }
  expect((await run(['get', 'a'], { env })).stderr).toMatch(/--cacert .*none cannot be read/)
})

test('cluster dev --tls creates its certificates, and the commands that it prints work', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const layoutFlags = ['--nodes=1', `--base-port=${port}`, `--data-dir=${folder.path}/dev`]
  const cluster = synod(['cluster', 'dev', '--tls', ...layoutFlags])
  onTestFinished(() => cluster.kill())
  await cluster.said(/Ctrl-C stops the cluster/)

  const exported = [...cluster.stdout.matchAll(/export (SYNOD_\w+)=(.*)/g)].map(([, name = '', value = '']) => [
    name,
    value,
  ])
  const [, putCommand = ''] = /npx synod (put .*)/.exec(cluster.stdout) ?? []
  const env = Object.fromEntries(exported) as Record<string, string>

  expect(await run(putCommand.split(' '), { env })).toMatchObject({ code: 0, stdout: 'OK\n' })

  cluster.signal('SIGTERM')
  await cluster.ended()
  expect((await runHere(['cluster', 'dev', ...layoutFlags])).stderr).toContain('--tls: start it with these')
})
