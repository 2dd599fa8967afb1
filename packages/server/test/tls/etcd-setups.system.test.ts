import { writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { StartOptions } from '../../src/config/start-settings.ts'
import type { RunningServer } from '../../src/member/server.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { freePorts } from '../fixtures/ports.ts'
import { clientOf, folderOfTest, startMember } from '../fixtures/tls/in-process-members.ts'

// Goal: the certificate setups of etcd deployments work. Method: members with disks, in this process. `startPair` waits
// until two members have connected to each other over TLS.

/** Starts two members with TLS between them, and waits until they are ready. That shows that they have connected. */
async function startPair(options: Partial<StartOptions>): Promise<readonly [RunningServer, RunningServer]> {
  const port = await freePorts(2)
  const initialCluster = `a=https://127.0.0.1:${port},b=https://127.0.0.1:${port + 1}`
  const a = await startMember('a', { ...options, initialCluster })
  const b = await startMember('b', { ...options, initialCluster })
  await Promise.all([a.ready, b.ready])
  return [a, b]
}

test('members form a cluster with peer certificates that name only their host', async () => {
  const authority = new TestAuthority()
  const folder = folderOfTest()
  const { cert, key } = writePair(folder, 'peer', authority.issue())
  writeFileSync(join(folder, 'ca.crt'), authority.pem)

  const [, b] = await startPair({ peerCertFile: cert, peerKeyFile: key, peerTrustedCaFile: join(folder, 'ca.crt') })

  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({ members: [{}, {}] })
})

test('--auto-tls and --peer-auto-tls need no files', async () => {
  const [a] = await startPair({ autoTls: true, peerAutoTls: true, listenClientUrls: 'https://127.0.0.1:0' })
  const getStatus = async ({ rejectUnauthorized }: { rejectUnauthorized: boolean }): Promise<unknown> =>
    new Promise((resolve, reject) => {
      request(`${a.clientUrls[0]}/version`, { rejectUnauthorized, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      )
        .on('error', reject)
        .end()
    })

  // The generated certificate is from no trusted CA, so only a client that skips verification is served.
  expect(await getStatus({ rejectUnauthorized: false })).toBe(200)
  await expect(getStatus({ rejectUnauthorized: true })).rejects.toThrow('certificate')
})

test('peers may have separate certificates for each direction, unless clients could then pass for them', async () => {
  const authority = new TestAuthority()
  const folder = folderOfTest()
  const server = writePair(folder, 'server', authority.issue({ purposes: ['server'] }))
  const client = writePair(folder, 'client', authority.issue({ purposes: ['client'] }))
  const ca = join(folder, 'ca.crt')
  writeFileSync(ca, authority.pem)
  const peers = {
    peerCertFile: server.cert,
    peerKeyFile: server.key,
    peerClientCertFile: client.cert,
    peerClientKeyFile: client.key,
    peerTrustedCaFile: ca,
  }

  const [, b] = await startPair(peers)
  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({ members: [{}, {}] })

  // Now the client port trusts the peers' CA too. A peer's outgoing certificate is an ordinary client certificate, so
  // nothing would tell a client from a member.
  const sameCa = {
    ...peers,
    initialCluster: `a=https://127.0.0.1:${await freePorts(1)}`,
    listenClientUrls: 'https://127.0.0.1:0',
    certFile: server.cert,
    keyFile: server.key,
    trustedCaFile: ca,
  }
  await expect(startMember('a', sameCa)).rejects.toThrow('a client could pass for a member')
  // Restricting the peers' common name keeps clients out again. "x" is the name in these certificates.
  await expect(startMember('a', { ...sameCa, peerCertAllowedCn: 'x' })).resolves.toBeDefined()
})
