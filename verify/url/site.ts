import assert from 'node:assert/strict'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setDefaultCACertificates } from 'node:tls'
import { createClient } from '@libsql/client'
import { TestAuthority } from '../../packages/server/test/fixtures/certificates.ts'
import type { Subprocess } from '../../scripts/subprocess.ts'
import { freePorts } from '../free-ports.ts'
import { startBalancer, type BalancerName } from './balancers.ts'
import { Cluster, nodes, portsOfCluster } from './cluster.ts'
import type { Site } from './scenario.ts'
import { until } from './waiting.ts'

const authority = new TestAuthority()
setDefaultCACertificates([authority.pem])

/** Starts three members and a balancer, and stops them after `use`. */
export async function withSite(name: BalancerName, use: (site: Site) => Promise<void>): Promise<void> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'synod-url-'))
  const folder = temporary.path
  const { pemFile, authorityFile } = writeCertificates(folder)

  const port = await freePorts(1 + portsOfCluster)
  await using cluster = new Cluster(folder, port + 1)
  await cluster.start()

  const members = nodes.map((node) => cluster.httpAddressOf(node))
  const settings = { name, folder, port, members, pemFile }
  let balancer = startBalancer({ ...settings, hasUnsafeRetries: false })

  const url = `https://127.0.0.1:${port}`
  const authToken = cluster.token
  const trust = { NODE_EXTRA_CA_CERTS: authorityFile, SSL_CERT_FILE: authorityFile }
  const env = { ...process.env, ...trust, DATABASE_URL: url, DATABASE_TOKEN: authToken }
  const client = createClient({ url, authToken })

  async function heal(): Promise<void> {
    await cluster.start()
    await waitForRoundRobin(url, cluster, balancer)
  }

  async function useUnsafeRetries(): Promise<void> {
    await balancer.kill()
    balancer = startBalancer({ ...settings, hasUnsafeRetries: true })
    await heal()
  }

  try {
    await heal()
    await use({ url, authToken, env, folder, cluster, client, heal, useUnsafeRetries })
  } finally {
    client.close()
    await balancer.kill()
  }
}

function writeCertificates(folder: string): { pemFile: string; authorityFile: string } {
  const { certificate, key } = authority.issue()
  const pemFile = join(folder, 'sql.pem')
  const authorityFile = join(folder, 'authority.pem')

  writeFileSync(pemFile, `${certificate}\n${key}`)
  writeFileSync(authorityFile, authority.pem)
  return { pemFile, authorityFile }
}

/** Sends requests through the balancer until each member has received one. */
async function waitForRoundRobin(url: string, cluster: Cluster, balancer: Subprocess): Promise<void> {
  const before = await cluster.statuses()

  await until('the balancer uses all members', async () => {
    assert.ok(balancer.isRunning, `the balancer has ended:\n${balancer.output}`)
    await probe(url)

    const statuses = await cluster.statuses()
    return statuses.every(({ probes }, index) => probes !== before[index]?.probes)
  })
}

async function probe(url: string): Promise<void> {
  try {
    const response = await fetch(`${url}/v3`)
    await response.arrayBuffer()
  } catch (error) {
    // The balancer is not listening yet, or its predecessor has closed the connection.
    const code = (error as { cause?: NodeJS.ErrnoException }).cause?.code ?? ''
    if (!['ECONNREFUSED', 'ECONNRESET', 'UND_ERR_SOCKET'].includes(code)) throw error
  }
}
