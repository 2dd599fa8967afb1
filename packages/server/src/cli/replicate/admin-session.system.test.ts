import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { TestAuthority } from '../../../test/fixtures/certificates.ts'
import { Cluster, failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `synod replicate` connects to clusters that use TLS or PBFT. `cluster.run` runs the command at member a, and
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
  expect(asNonMember).toMatchObject(failure(1, "requires a member's certificate"))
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
