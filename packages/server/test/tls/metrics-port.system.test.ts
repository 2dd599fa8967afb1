import { request } from 'node:https'
import type { RequestOptions } from 'node:https'
import type { TLSSocket } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { despiteSpawns, freePorts } from '../fixtures/ports.ts'
import { temporaryFolder } from '../fixtures/processes.ts'
import { startServer } from '../../src/member/server.ts'
import type { RunningServer } from '../../src/member/server.ts'
import { readMetrics } from '../fixtures/read-metrics.ts'

// Goal: a metrics port with https:// is as protected as the client port, and serves the same as one with http://.
// Method: a member with a disk, and the client of Node.js with and without a certificate.

const authority = new TestAuthority()
const client = authority.issue({ name: 'prometheus', purposes: ['client'] })
/** Has the allowed name, but is from another CA. */
const stranger = new TestAuthority('another').issue({ name: 'prometheus', purposes: ['client'] })
const folder = temporaryFolder()
let member: RunningServer
let clientPort: number
/** The member uses three consecutive ports: for clients, peers and metrics. */
const metricsPort = (): number => clientPort + 2

interface Reply {
  readonly status: number | undefined
  readonly text: string
  /** The serial number of the server's certificate. */
  readonly serial: string | undefined
}

/** One request on a connection of its own. */
async function get(port: number, path: string, tls: RequestOptions): Promise<Reply> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, path, ca: authority.pem, agent: false, ...tls }, (response) => {
      const serial = (response.socket as TLSSocket).getPeerX509Certificate()?.serialNumber
      let text = ''
      response.on('data', (chunk) => (text += String(chunk)))
      response.on('end', () => resolve({ status: response.statusCode, text, serial }))
    })
      .on('error', reject)
      .end()
  })
}

const clientPem = { cert: client.certificate, key: client.key }

function writeServerPair(): { cert: string; key: string } {
  return writePair(folder.path, 'server', authority.issue({ name: 'server', purposes: ['server'] }))
}

beforeAll(async () => {
  clientPort = await freePorts(3)
  const { cert, key } = writeServerPair()
  const { cert: ca } = writePair(folder.path, 'ca', { certificate: authority.pem, key: '' })
  const config = configFor('m1', {
    dataDir: `${folder.path}/data`,
    listenClientUrls: `https://127.0.0.1:${clientPort}`,
    initialCluster: `m1=http://127.0.0.1:${clientPort + 1}`,
    listenMetricsUrls: `https://127.0.0.1:${metricsPort()}`,
    certFile: cert,
    keyFile: key,
    clientCertAuth: true,
    trustedCaFile: ca,
    clientCertAllowedCn: 'prometheus',
    tlsMinVersion: 'TLS1.3',
  })
  member = await despiteSpawns(async () => startServer(config, silent))
})

afterAll(async () => {
  await member.stop(0)
  folder[Symbol.dispose]()
})

test('with a client certificate, the metrics port serves the member’s status but no stored data', async () => {
  const metrics = await get(metricsPort(), '/metrics', clientPem)

  expect(metrics.status).toBe(200)
  expect(metrics.text).toContain('synod_http_connections{port="metrics"} 1')
  for (const flag of ['cert-file', 'trusted-ca-file']) {
    const expirySeconds = readMetrics(metrics.text).value('synod_certificate_expiry_timestamp_seconds', { flag })
    expect(expirySeconds * 1000).toBeGreaterThan(Date.now())
    // If the metric were in milliseconds, the date would lie beyond the year 3000.
    expect(expirySeconds * 1000).toBeLessThan(Date.UTC(3000))
  }

  expect(await get(metricsPort(), '/livez', clientPem)).toMatchObject({ status: 200, text: 'ok\n' })
  expect(await get(metricsPort(), '/v3/kv/range', clientPem)).toMatchObject({ status: 404 })

  // Both ports present the same certificate.
  const fromClientPort = await get(clientPort, '/livez', clientPem)
  expect(metrics.serial).toBe(fromClientPort.serial)
})

test('clients without a certificate, with the wrong CA or name, or with old TLS are refused and counted', async () => {
  const other = authority.issue({ name: 'other', purposes: ['client'] })

  await expect(get(metricsPort(), '/metrics', {})).rejects.toThrow('certificate required')
  for (const pair of [stranger, other]) {
    const pem = { cert: pair.certificate, key: pair.key }
    await expect(get(metricsPort(), '/metrics', pem)).rejects.toThrow(/ECONNRESET|socket hang up|alert/)
  }
  await expect(get(metricsPort(), '/metrics', { ...clientPem, maxVersion: 'TLSv1.2' })).rejects.toThrow(
    'protocol version',
  )

  const { text } = await get(metricsPort(), '/metrics', clientPem)
  expect(text).toContain('synod_tls_handshakes_failed_total 4')
})

test('a renewed certificate is presented without a restart', async () => {
  const { serial } = await get(metricsPort(), '/livez', clientPem)

  writeServerPair()
  member.reloadCertificates()

  const renewed = await get(metricsPort(), '/livez', clientPem)
  expect(renewed).toMatchObject({ status: 200 })
  expect(renewed.serial).not.toBe(serial)
})
