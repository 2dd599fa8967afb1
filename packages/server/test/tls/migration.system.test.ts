import { writeFileSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import type { StartOptions } from '../../src/config/start-settings.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'
import { temporaryFolder } from '../fixtures/processes.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'

// Goal: a plaintext cluster moves to TLS one member at a time, and works after each step. Method: the steps in
// docs/operate/tls.md for the first member. Then a migrated and an unmigrated member must form a quorum.

const folder = temporaryFolder()
const cluster = new RealCluster()

afterAll(async () => {
  await cluster.stop()
  folder[Symbol.dispose]()
})

test('a cluster moves from plaintext to TLS member by member', async () => {
  await cluster.start(3)
  const authority = new TestAuthority()
  writeFileSync(`${folder.path}/ca.crt`, authority.pem)
  /** The flags that give a member its certificate, and still allow plaintext peers. */
  const certificates = (name: string): Partial<StartOptions> => {
    const { cert, key } = writePair(folder.path, name, authority.issue({ name, members: [name] }))
    return { peerCertFile: cert, peerKeyFile: key, peerTrustedCaFile: `${folder.path}/ca.crt`, insecurePeers: true }
  }

  let count = 0
  /** Writes through the member with this number. Retries until the response has a header, which an error lacks. */
  const putThrough = async (memberNumber: number): Promise<void> => {
    const request = { key: Buffer.from('a').toString('base64'), value: Buffer.from(`${++count}`).toString('base64') }
    await cluster.until(async () => 'header' in (await cluster.ask(memberNumber, 'KV/Put', request)))
  }

  const plainCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  // Step 1: every member gets certificates, before any of them requires them.
  await Promise.all(cluster.members.map(async (member) => member.stop()))
  await Promise.all(
    cluster.members.map(async (member) => member.start({ initialCluster: plainCluster, ...certificates(member.name) })),
  )
  await putThrough(1)

  // Step 2: the first member's peer URL changes to https.
  const first = cluster.member(1)
  const url = first.peerUrl.replace('http:', 'https:')
  const update = { ID: String(first.id), peerURLs: [url] }
  await cluster.until(async () => 'header' in (await cluster.ask(2, 'Cluster/MemberUpdate', update)))
  await first.stop()
  first.peerUrl = url
  const movedCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  await first.start({ initialCluster: movedCluster, initialClusterState: 'existing', ...certificates(first.name) })
  await putThrough(1)

  // Without the third member, the other two must form the quorum.
  await cluster.member(3).stop()
  await putThrough(2)

  // Exactly one member has an https peer URL.
  const { members } = await cluster.ask(1, 'Cluster/MemberList', { linearizable: true })
  expect(JSON.stringify(members).match(/"peerURLs":\["https:/g)).toHaveLength(1)
})
