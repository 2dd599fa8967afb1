import { describe, expect, test } from 'vitest'
import { isLoopback, parseAddress } from './addresses.ts'
import { resolveConfig } from './resolve-config.ts'
import type { StartOptions } from './start-settings.ts'
import { UsageError } from '../base/exit.ts'
import { identify } from '../base/identity.ts'
import { closest } from '../base/suggestions.ts'

// Goal: valid settings give the expected configuration, and invalid ones an error that names the flag. Method: resolve
// the defaults with a few options changed. Nothing is started, and no certificate file is read.

const defaults: StartOptions = {
  name: 'default',
  listenClientUrls: 'http://127.0.0.1:2379',
  initialClusterToken: 'synod-cluster',
  initialClusterState: 'new',
  engine: 'raft',
  heartbeatInterval: 100,
  electionTimeout: 1000,
  quotaBackendBytes: 2 ** 31,
  snapshotCount: 100_000,
  maxRequestBytes: 1.5 * 1024 * 1024,
  logLevel: 'info',
  logFormat: 'auto',
}

/** The error for the defaults with these options, or `accepted`. */
function refusal(options: Partial<StartOptions>): string {
  try {
    resolveConfig({ ...defaults, ...options })
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
  return 'accepted'
}

test('a name may have 200 characters', () => {
  expect(refusal({ name: 'n'.repeat(200) })).toBe('accepted')
  expect(refusal({ name: 'n'.repeat(201) })).toContain('expected 1 to 200 characters')
})

test('PBFT refuses a leader priority', () => {
  expect(resolveConfig({ ...defaults, leaderPriority: 3 }).leaderPriority).toBe(3)
  expect(refusal({ leaderPriority: 3, engine: 'pbft' })).toContain(
    '--leader-priority cannot be used with --engine pbft',
  )
})

test('one port cannot serve both TLS and plaintext', () => {
  expect(refusal({ listenClientUrls: 'http://localhost:2379,https://localhost:2379' })).toContain(
    '--listen-client-urls: port 2379 cannot serve both TLS and plaintext',
  )
})

describe('identity', () => {
  // `identify(members, token)` derives the cluster's ID, in the field `text`, and each member's ID, in its field
  // `node`.
  const members = [
    { name: 'a', peerUrl: 'http://10.0.0.1:2380' },
    { name: 'b', peerUrl: 'http://10.0.0.2:2380' },
    { name: 'c', peerUrl: 'http://10.0.0.3:2380' },
  ]

  test('it does not depend on the order of the list', () => {
    expect(identify(members.toReversed(), 't')).toEqual(identify(members, 't'))
  })

  test('it is the same in every version, so that a restarted member recognizes its directory', () => {
    const { text, members: named } = identify(members, 'synod-cluster')

    expect({ text, named: named.map(({ name, node }) => `${name} ${node}`) }).toMatchInlineSnapshot(`
      {
        "named": [
          "a bec67753751823ce",
          "c c7d3c0fae3f7f181",
          "b e3d6e2ce33a7d429",
        ],
        "text": "508a67485fc6a275",
      }
    `)
  })

  test('another token or address gives different IDs', () => {
    const ids = (token: string, list = members): string[] => {
      const { text, members: named } = identify(list, token)
      return [text, ...named.map(({ node }) => node)]
    }

    expect(ids('t').filter((id) => ids('u').includes(id))).toEqual([])

    const moved = members.map((member) =>
      member.name === 'a' ? { ...member, peerUrl: 'http://10.0.0.9:2380' } : member,
    )
    // Only the IDs of the two members that have not moved stay the same.
    expect(ids('t', moved).filter((id) => ids('t').includes(id))).toHaveLength(2)
  })

  test('a member may be renamed', () => {
    const renamed = members.map((member) => ({ ...member, name: `${member.name}2` }))

    expect(identify(renamed, 't').text).toBe(identify(members, 't').text)
  })
})

describe('settings', () => {
  test('the default is one member on loopback', () => {
    const config = resolveConfig(defaults)

    expect(config).toMatchObject({
      directory: 'synod-data/default',
      advertisedClientUrls: undefined,
      peerAddress: { host: '127.0.0.1', port: 2380 },
      self: { name: 'default', peerUrl: 'http://127.0.0.1:2380' },
      warnings: [],
    })
    expect(config.cluster.members).toHaveLength(1)
  })

  test('a member listens on its advertised peer URL by default', () => {
    const initialCluster = 'a=http://127.0.0.1:1380,b=http://127.0.0.1:1382'
    expect(resolveConfig({ ...defaults, name: 'b', initialCluster }).peerAddress.port).toBe(1382)

    const elsewhere = resolveConfig({ ...defaults, name: 'b', initialCluster, listenPeerUrls: '127.0.0.1:9' })
    expect(elsewhere.peerAddress.port).toBe(9)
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

  const certificates = { certFile: 's.crt', keyFile: 's.key' }
  const peerCertificates = { peerCertFile: 'p.crt', peerKeyFile: 'p.key', peerTrustedCaFile: 'ca.crt' }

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

  const https = { listenClientUrls: 'https://127.0.0.1:2379' }
  // Each case is the options that differ from the defaults, and a part of the error.
  const refusedTls: [Partial<StartOptions>, string | RegExp][] = [
    [{ ...https, certFile: 's.crt' }, '--cert-file is given without --key-file'],
    [{ ...https, keyFile: 's.key' }, '--key-file is given without --cert-file'],
    [{ ...https, certFile: '', keyFile: 's.key' }, '--cert-file is empty'],
    [
      { ...certificates },
      '--cert-file is given, but --listen-client-urls is http://127.0.0.1:2379, which is plaintext',
    ],
    [{ ...https, ...certificates, clientCertAuth: true }, '--client-cert-auth needs --trusted-ca-file'],
    [{ trustedCaFile: 'ca.crt' }, '--trusted-ca-file is given without --cert-file and --key-file'],
    [{ ...https, ...certificates, clientCertAllowedCn: 'x' }, 'is given without --trusted-ca-file'],
    [
      { ...https, ...certificates, trustedCaFile: 'c', clientCertAllowedCn: 'x', clientCertAllowedHostname: 'y' },
      'both given',
    ],
    [{ initialCluster: 'default=https://127.0.0.1:2380' }, /https:\/\/127.0.0.1:2380 needs --peer-cert-file/],
    [{ initialCluster: 'default=http://127.0.0.1:2380,b=https://127.0.0.1:1' }, /127.0.0.1:1 needs --peer-cert-file/],
    [{ ...peerCertificates }, '--peer-cert-file is given, but --listen-peer-urls is http://127.0.0.1:2380'],
    [{ peerCertFile: 'p.crt', peerKeyFile: 'p.key' }, '--peer-cert-file needs --peer-trusted-ca-file'],
    [{ peerClientCertAuth: true }, '--peer-client-cert-auth is given without --peer-cert-file'],
    [
      { ...peerCertificates, initialCluster: 'default=https://127.0.0.1:1', listenPeerUrls: 'http://127.0.0.1:1' },
      'both must use the same scheme',
    ],
    [
      { tlsMinVersion: 'TLS1.3', tlsMaxVersion: 'TLS1.2', ...https, ...certificates },
      'is older than --tls-min-version',
    ],
    [
      { ...https, ...certificates, cipherSuites: 'TLS_RSA_WITH_RC4_128_SHA' },
      'TLS_RSA_WITH_RC4_128_SHA" is not supported',
    ],
    [
      {
        ...https,
        ...certificates,
        tlsMinVersion: 'TLS1.3',
        cipherSuites: 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
      },
      'belongs to an allowed TLS version: TLSv1.3',
    ],
    [{ ...https, ...certificates, listenCurvePreferences: 'X25519,secp112r1' }, '"secp112r1" is not supported'],
    [{ autoTls: true, trustedCaFile: 'x' }, '--trusted-ca-file is given without --cert-file'],
    [{ peerAutoTls: true, peerClientCertAuth: true }, '--peer-client-cert-auth is given without'],
    [{ peerAutoTls: true, listenPeerUrls: 'http://0.0.0.0:2380' }, /does not authenticate peers.*--insecure-peers/],
    [{ peerAutoTls: true, engine: 'pbft' }, '--peer-auto-tls cannot be used with --engine pbft'],
    [{ clientCrlFile: 'x' }, '--client-crl-file is given without --cert-file'],
    [{ certFile: 'x', keyFile: 'y', clientCrlFile: 'x' }, '--client-crl-file is given without --trusted-ca-file'],
    [{ peerCrlFile: 'x' }, '--peer-crl-file is given without'],
  ]
  for (const [options, message] of refusedTls) {
    test(`${JSON.stringify(options)} is refused, and says why`, () => {
      expect(refusal(options)).toMatch(message)
    })
  }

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

  test.each([
    [undefined, '0', undefined],
    ['periodic', '0s', undefined],
    ['revision', '0', undefined],
    [undefined, '8', { mode: 'periodic', periodMs: 8 * 3_600_000 }],
    ['periodic', '1h30m', { mode: 'periodic', periodMs: 5_400_000 }],
    ['revision', '1000', { mode: 'revision', revisions: 1000 }],
  ])('automatic compaction, mode %s, retention %s', (autoCompactionMode, autoCompactionRetention, expected) => {
    const given = autoCompactionMode === undefined ? {} : { autoCompactionMode }
    expect(resolveConfig({ ...defaults, ...given, autoCompactionRetention }).autoCompaction).toEqual(expected)
  })

  test('curves have Go’s names, as in etcd, and those that are too new for this Node.js are left out', () => {
    const listenCurvePreferences = 'X25519MLKEM768, X25519, CurveP256'
    const { tls } = resolveConfig({ ...defaults, ...https, ...certificates, listenCurvePreferences })

    expect(tls.clients?.curves).toMatch(/^(X25519MLKEM768:)?X25519:P-256$/)
  })

  // As above, each case is the options and a part of the error.
  const refused: [Partial<StartOptions>, string][] = [
    [{ autoCompactionRetention: 'soon' }, '--auto-compaction-retention soon: soon is not a duration'],
    [{ autoCompactionRetention: '-1' }, '-1 is not a duration'],
    [{ autoCompactionRetention: '5ms' }, 'at least 1s is expected'],
    [{ autoCompactionRetention: '99999999999999' }, 'is too large'],
    [{ autoCompactionMode: 'revision', autoCompactionRetention: '5m' }, 'a number of revisions is expected'],
    [{ name: '' }, '--name'],
    [{ name: '../up' }, '--name'],
    [{ name: 'a=b' }, '--name'],
    [{ electionTimeout: 400 }, 'at least 5 times'],
    [{ listenClientUrls: 'https://127.0.0.1:2379' }, 'needs --cert-file and --key-file'],
    [{ listenClientUrls: 'ftp://x:1' }, 'only http://'],
    [{ listenClientUrls: 'http://127.0.0.1' }, 'expected http://host:port'],
    [{ listenClientUrls: 'http://127.0.0.1:99999' }, 'expected http://host:port'],
    [{ listenClientUrls: 'http://127.0.0.1:2379/path' }, 'expected http://host:port'],
    [{ listenClientUrls: 'http://127.0.0.1:2380' }, 'both on port 2380'],
    [{ initialCluster: 'a=http://127.0.0.1:1' }, 'does not contain --name default'],
    [{ initialCluster: 'default' }, 'expected name=http://host:port'],
    [{ initialCluster: 'default=http://127.0.0.1:1,default=http://127.0.0.1:2' }, 'default appears twice'],
    [{ initialCluster: 'default=http://127.0.0.1:1,b=http://127.0.0.1:1' }, 'http://127.0.0.1:1 appears twice'],
    [{ initialCluster: 'default=http://0.0.0.0:1' }, 'can connect to'],
    [{ initialCluster: 'default=http://127.0.0.1:1', initialAdvertisePeerUrls: 'http://127.0.0.1:2' }, 'must be equal'],
    [{ listenPeerUrls: 'http://127.0.0.1:1,https://127.0.0.1:2' }, 'must use the same scheme'],
    [{ listenPeerUrls: 'http://127.0.0.1:1,http://0.0.0.0:2' }, '--insecure-peers'],
    [{ listenPeerUrls: 'unix:///peer.sock' }, 'only http://'],
    [{ listenClientUrls: `unix:///${'x'.repeat(103)}` }, 'a path of 1 to 103 bytes'],
    [{ listenClientUrls: 'unixs:///client.sock' }, 'needs --cert-file'],
    [{ cors: 'https://example.com/app' }, 'an origin without a path'],
    [{ cors: 'example.com' }, 'an origin without a path'],
    [{ peerClientCertFile: 'a', peerClientKeyFile: 'b' }, 'is given without --peer-cert-file'],
    [{ listenClientUrls: '[fd00::2]:2379' }, 'write https://[fd00::2]:2379, with --cert-file'],
    [{ listenMetricsUrls: '10.0.0.1:2381' }, '--listen-metrics-urls: 10.0.0.1:2381 can be reached from other machines'],
    [{ listenMetricsUrls: 'http://127.0.0.1:2379' }, 'is already used for clients or peers'],
    [{ listenMetricsUrls: 'http://127.0.0.1:2380' }, 'is already used for clients or peers'],
    [
      { listenMetricsUrls: 'https://127.0.0.1:1' },
      '--listen-metrics-urls: https://127.0.0.1:1 needs --cert-file and --key-file',
    ],
    [{ listenMetricsUrls: '' }, '--listen-metrics-urls: an entry is empty: expected http://host:port'],
  ]
  for (const [options, message] of refused) {
    test(`${JSON.stringify(options)} is refused, and says why`, () => {
      expect(refusal(options)).toContain(message)
    })
  }
})

test('loopback addresses are recognized', () => {
  const loopback = (host: string): boolean => isLoopback(parseAddress(`http://${host}:1`, '--x'))

  expect(['127.0.0.1', '127.9.9.9', 'localhost', '[::1]'].map(loopback)).toEqual([true, true, true, true])
  expect(['127.0.0.1.example.org', '10.0.0.1', '0.0.0.0', '[::]', 'localhost.example.org'].map(loopback)).not.toContain(
    true,
  )
})

test('a typo gets a suggestion, and an unrelated word does not', () => {
  const known = ['SYNOD_NAME', 'SYNOD_DATA_DIR', 'SYNOD_LISTEN_CLIENT_URLS']

  expect(closest('SYNOD_DATADIR', known)).toBe('SYNOD_DATA_DIR')
  expect(closest('SYNOD_LISTEN_CLIENT_URL', known)).toBe('SYNOD_LISTEN_CLIENT_URLS')
  expect(closest('XYZZY_PLUGH_QUUX', known)).toBeUndefined()
})

test('PBFT rejects a quota above the size that all members allow', () => {
  expect(refusal({ engine: 'pbft', quotaBackendBytes: 2 ** 31 + 1 })).toContain('at most 2147483648 bytes')
  expect(refusal({ quotaBackendBytes: 2 ** 31 + 1 })).toBe('accepted')
})

test("an option that a JavaScript program leaves out gets its flag's default", () => {
  // `Object` hides from TypeScript that required options are missing.
  const partial = Object({ name: 'a', quotaBackendBytes: defaults.quotaBackendBytes })

  expect(resolveConfig(partial)).toEqual(resolveConfig({ ...defaults, name: 'a' }))
})
