import { expect, test } from 'vitest'
import {
  certificates,
  defaults,
  https,
  peerCertificates,
  refusal,
} from '../../../test/fixtures/config/default-options.ts'
import { resolveConfig } from '../resolve-config.ts'

// Plaintext outside loopback needs an explicit choice, and TLS needs none. The tests resolve `defaults`, the options
// without any flags, with a few changes. `refusal` does the same, but returns the error. `https` makes the client port
// use TLS, and `certificates` and `peerCertificates` name the files for each port, which are not read.

test('one port cannot serve both TLS and plaintext', () => {
  expect(refusal({ listenClientUrls: 'http://localhost:2379,https://localhost:2379' })).toContain(
    '--listen-client-urls: port 2379 cannot serve both TLS and plaintext',
  )
})

test('plaintext outside loopback must be explicit, and causes a warning', () => {
  expect(refusal({ listenClientUrls: '10.0.0.1:2379' })).toMatch(
    /write https:\/\/10.0.0.1:2379, with --cert-file and --key-file, or http:\/\/10.0.0.1:2379 if plaintext/,
  )
  expect(refusal({ listenClientUrls: 'http://0.0.0.0:2379' })).toContain('--advertise-client-urls')
  expect(refusal({ initialAdvertisePeerUrls: 'http://10.0.0.1:2380' })).toContain('--insecure-peers')

  const open = resolveConfig({
    ...defaults,
    listenClientUrls: 'http://10.0.0.1:2379',
    initialAdvertisePeerUrls: 'http://10.0.0.1:2380',
    insecurePeers: true,
  })
  // One warning is for the clients, and one for the peers.
  expect(open.warnings).toHaveLength(2)
})

test('metrics in plaintext cause a warning only outside loopback', () => {
  const watched = resolveConfig({ ...defaults, listenMetricsUrls: 'http://127.0.0.1:2381,http://0.0.0.0:2382' })

  expect(watched.metricsAddresses.map(({ port }) => port)).toEqual([2381, 2382])
  expect(watched.warnings).toEqual([expect.stringContaining('http://0.0.0.0:2382 in plaintext')])
})

test("metrics over TLS use the client port's certificate, even if local clients use plaintext", () => {
  const listenMetricsUrls = 'https://10.0.0.1:2381,http://127.0.0.1:2382'
  const { metricsAddresses, warnings } = resolveConfig({ ...defaults, ...certificates, listenMetricsUrls })

  expect(metricsAddresses.map(({ secure }) => secure)).toEqual([true, false])
  expect(warnings).toEqual([])

  // Without any https:// the certificate would protect nothing.
  expect(refusal({ ...certificates, listenMetricsUrls: 'http://127.0.0.1:2381' })).toContain(
    '--cert-file is given, but',
  )
})

test('with TLS, no opt-in is needed and there are no warnings', () => {
  const secure = resolveConfig({
    ...defaults,
    ...certificates,
    ...peerCertificates,
    listenClientUrls: 'https://10.0.0.1:2379',
    initialCluster: 'default=https://10.0.0.1:2380,b=https://10.0.0.2:2380',
  })

  expect(secure.warnings).toEqual([])
  expect(secure.tls.clients).toMatchObject({ authority: undefined, minVersion: 'TLSv1.2', ciphers: undefined })
  expect(secure.tls.peers).toMatchObject({ authority: { flag: '--peer-trusted-ca-file', path: 'ca.crt' } })
})

test('with --insecure-peers, a cluster can move to TLS one member at a time', () => {
  const initialCluster = 'default=http://10.0.0.1:2380,b=https://10.0.0.2:2380'
  const moving = { ...peerCertificates, initialCluster, insecurePeers: true }

  expect(resolveConfig({ ...defaults, ...moving }).warnings).toHaveLength(1)

  // The member that has already moved reaches the other in plaintext.
  expect(resolveConfig({ ...defaults, ...moving, name: 'b' }).warnings).toEqual([
    expect.stringContaining('connects to http://10.0.0.1:2380 in plaintext'),
  ])

  expect(refusal({ ...peerCertificates, initialCluster })).toContain('while the cluster moves to TLS')
})

test('cipher suites use IANA’s names, as in etcd, and a version without a named suite keeps its defaults', () => {
  const chosen = resolveConfig({
    ...defaults,
    ...https,
    ...certificates,
    cipherSuites: 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  })

  expect(chosen.tls.clients?.ciphers).toBe(
    'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:ECDHE-ECDSA-AES256-GCM-SHA384',
  )
})

test('curves have Go’s names, as in etcd, and those that are too new for this Node.js are left out', () => {
  const listenCurvePreferences = 'X25519MLKEM768, X25519, CurveP256'
  const { tls } = resolveConfig({ ...defaults, ...https, ...certificates, listenCurvePreferences })

  expect(tls.clients?.curves).toMatch(/^(X25519MLKEM768:)?X25519:P-256$/)
})
