import { generateKeyPairSync } from 'node:crypto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { TestAuthority } from '../../../test/fixtures/certificates.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { Cluster, failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `synod replicate` connects to clusters that use TLS, a secret or PBFT. `cluster.run` runs the command at member a, and
// `cluster.runAt` at the given members. `cluster.path(name, contents?)` returns the path of a temporary file, and
// writes any contents to it. `failure(code, text)` matches an exit code and part of an error.

test("with TLS, only a member's certificate is accepted", async () => {
  const cluster = await Cluster.withPortsFor(1)
  const authority = new TestAuthority()
  const memberCertificate = authority.issue({ members: ['a'] })
  const caFlag = `--cacert=${cluster.path('ca', authority.pem)}`
  const certificateFlags = ({ certificate, key }: typeof memberCertificate): string[] => [
    `--cert=${cluster.path('cert', certificate)}`,
    `--key=${cluster.path('key', key)}`,
  ]
  await cluster.start('a', {
    tls: { cert: memberCertificate.certificate, key: memberCertificate.key, ca: authority.pem },
  })

  const asMember = await cluster.run('status', caFlag, ...certificateFlags(memberCertificate))
  expect(asMember).toMatchObject({ code: 0 })

  const withoutCa = await cluster.run('status', ...certificateFlags(memberCertificate))
  expect(withoutCa).toMatchObject(failure(2, '--cacert'))

  const withoutTls = await cluster.run('status')
  expect(withoutTls).toMatchObject(failure(1, 'peer.crt and peer.key as --cacert'))

  const nonMember = authority.issue({ members: [] })
  const asNonMember = await cluster.run('backup', cluster.path('backup'), caFlag, ...certificateFlags(nonMember))
  expect(asNonMember).toMatchObject(failure(1, "a member's certificate"))
})

const secret = 'm'.repeat(32)
const clientSecret = 'c'.repeat(32)

async function clusterWithSecrets(): Promise<Cluster> {
  const cluster = await Cluster.withPortsFor(1)
  await cluster.start('a', { secret, clients: { listen: cluster.clientAddress('a'), secret: clientSecret } })
  return cluster
}

function setVariable(name: string, value: string): void {
  vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
}

test("with a secret, only the members' secret administers the cluster", async () => {
  const cluster = await clusterWithSecrets()
  const backUpWith = async (contents: string): Promise<unknown> =>
    cluster.run('backup', cluster.path('backup'), '--secret-file', cluster.path('secret', contents))

  expect(await backUpWith(`${secret}\r\n`)).toMatchObject({ code: 0 })
  expect(await backUpWith(clientSecret)).toMatchObject(failure(1, "administration requires the members' secret"))
  expect(await backUpWith('x'.repeat(32))).toMatchObject(failure(1, 'it does not accept this secret'))
  expect(await cluster.run('status')).toMatchObject(failure(1, 'the member requires TLS and a secret'))
})

test("the clients' secret can neither read nor change the data", async () => {
  const cluster = await clusterWithSecrets()
  const asClient = `--secret-file=${cluster.path('secret', clientSecret)}`

  for (const args of [
    ['sql', 'SELECT 1'],
    ['sql', '--write', 'DELETE FROM t'],
    ['get'],
    ['export', cluster.path('db')],
  ])
    expect(await cluster.run(...args, asClient)).toMatchObject(
      failure(1, "administration requires the members' secret"),
    )
})

test("the environment can hold either secret, and the members' takes precedence", async () => {
  const cluster = await clusterWithSecrets()

  setVariable('SYNOD_CLIENT_SECRET', clientSecret)
  expect(await cluster.run('status')).toMatchObject(failure(1, "administration requires the members' secret"))

  setVariable('SYNOD_SECRET', `${'n'.repeat(32)},${secret}`)
  expect(await cluster.run('status')).toMatchObject({ code: 0, stderr: '' })
})

test('an empty secret, or one on the command line, is refused and not printed', async () => {
  const cluster = await Cluster.withPortsFor(1)

  for (const flag of ['--secret', '--secret-file']) {
    const onCommandLine = await cluster.run('status', `${flag}=${secret}`)
    expect(onCommandLine.stderr).toContain('--secret-file')
    expect(onCommandLine.stderr).not.toContain(secret)
  }

  const withEmptyFile = await cluster.run('status', '--secret-file', cluster.path('secret', '\n'))
  expect(withEmptyFile).toMatchObject(failure(2, '--secret-file is empty'))

  for (const name of ['SYNOD_SECRET_FILE', 'SYNOD_SECRET']) {
    vi.unstubAllEnvs()
    setVariable(name, '')
    const args = ['replicate', 'status', `--endpoints=${cluster.clientAddress('a')}`]
    expect(await runCommandInProcess(args, { [name]: '' })).toMatchObject(failure(2, `${name} is empty`))
  }
})

test('the server refuses a secret, which would not secure it', async () => {
  const started = await runCommandInProcess(['start', '--help'], { SYNOD_SECRET: secret })

  expect(started).toMatchObject(failure(2, 'SYNOD_SECRET is only for `synod replicate`'))
})

test('with PBFT, a request goes to all endpoints', async () => {
  // Four members start, each with its own signing key. The fifth port is for e, which is added at the end.
  const cluster = await Cluster.withPortsFor(5)
  const initialMembers = ['a', 'b', 'c', 'd']
  const pem = {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  } as const
  const keys = initialMembers.map((node) => Object.assign(generateKeyPairSync('ed25519', pem), { node }))
  const publicKeys = Object.fromEntries(keys.map(({ node, publicKey }) => [node, publicKey]))
  // `holdUpgrade` keeps the cluster from finalizing its upgrade by itself, which leaves that to the command `finalize`.
  await Promise.all(
    keys.map(async ({ node, privateKey: key }) =>
      cluster.start(node, { initialMembers, engine: 'pbft', signing: { key, publicKeys }, holdUpgrade: true }),
    ),
  )

  // Three of the four members are a quorum, but only if each of them gets the request.
  const quorum = ['a', 'b', 'c']
  expect(await cluster.runAt(quorum, 'finalize')).toMatchObject({ code: 0 })

  const keyFile = cluster.path('e.pem', generateKeyPairSync('ed25519', pem).publicKey)
  const added = await cluster.runAt(quorum, 'add', 'e', cluster.peerAddress('e'), '--public-key', keyFile)
  expect(added).toMatchObject({ code: 0 })
})
