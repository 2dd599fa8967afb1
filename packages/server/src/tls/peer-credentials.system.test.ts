import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { configFor, silent } from '../../test/fixtures/one-node.ts'
import { writePair } from '../../test/fixtures/certificates.ts'
import { ca as companyCa, Certificate } from '../../test/fixtures/company-pki.ts'
import { authority, writeTlsFiles, type TlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { openCredentials } from './open.ts'
import type { ServerConfig } from '../config/server-config.ts'

// A peer certificate identifies a member by its name or by its host. These tests show which rules a member chooses at
// startup. `writeTlsFiles` writes a pair named `a`, by default for the host 127.0.0.1 and without a member name.
// `credentials.close()` only stops the polling of the files.

/** The configuration of the member m1 at 127.0.0.1, which uses these files for its peer port. */
function peerConfig({ settings, directory }: TlsFiles): ServerConfig {
  return configFor('m1', {
    initialCluster: 'm1=https://127.0.0.1:2380',
    peerCertFile: settings.certificate.path,
    peerKeyFile: settings.key.path,
    peerTrustedCaFile: join(directory, 'ca.crt'),
  })
}

describe('a member whose own certificate', () => {
  test('has no member name identifies its peers by host', () => {
    const credentials = openCredentials(peerConfig(writeTlsFiles()), silent)
    credentials.close()

    expect(credentials.peers?.identifiesByHost).toBe(true)
  })

  test('has no member name cannot start with PBFT', () => {
    const config = peerConfig(writeTlsFiles())

    expect(() => openCredentials({ ...config, engine: 'pbft' }, silent)).toThrow('names no member, but --name is m1')
  })

  test('has neither a member name nor the host of its peer URL cannot start', () => {
    // `authority` is the test's CA. The peer URL has the host 127.0.0.1, and not localhost.
    const config = peerConfig(writeTlsFiles({ pair: authority.issue({ hosts: ['localhost'] }) }))

    expect(() => openCredentials(config, silent)).toThrow('does not name 127.0.0.1')
  })

  test('has its member name requires names, and refuses a renewal without one', () => {
    const files = writeTlsFiles({ pair: authority.issue({ members: ['m1'] }) })
    const errors: string[] = []
    const log = { ...silent, error: (message: string) => void errors.push(message) }

    const credentials = openCredentials(peerConfig(files), log)
    credentials.close()
    expect(credentials.peers?.identifiesByHost).toBe(false)

    // Replace the files with a certificate that has no member name. `reload` still works after `close`.
    writePair(files.directory, 'a', authority.issue())
    credentials.reload()
    expect(errors).toEqual([expect.stringContaining('names no member')])
  })
})

// A certificate's usages say whether it is valid for a TLS server, a TLS client, or both. An application needs only the
// client usage. If its CA is below the peers' CA, the peer port trusts its certificate too. The port must then insist on
// both usages, or the application could connect as a member.
test("a peer needs both usages if the clients' CA may descend from the peers' CA", () => {
  // `companyCa(parent)` creates a CA below `parent`, or else a root.
  const root = companyCa()
  const peerCa = companyCa(root)
  const { pem, key } = new Certificate({ names: ['127.0.0.1'] }, peerCa)
  const { settings, directory } = writeTlsFiles({ pair: { certificate: pem, key }, trustedCa: peerCa.pem })
  const certFile = settings.certificate.path
  const keyFile = settings.key.path
  const clientCaFile = join(directory, 'clients')
  // Both ports use TLS, and differ only in the CA that they trust.
  const config = configFor('m1', {
    listenClientUrls: 'https://127.0.0.1:2379',
    initialCluster: 'm1=https://127.0.0.1:2380',
    certFile,
    keyFile,
    trustedCaFile: clientCaFile,
    clientCertAuth: true,
    peerCertFile: certFile,
    peerKeyFile: keyFile,
    // One usage can be enough only if there is a separate certificate for outgoing connections.
    peerClientCertFile: certFile,
    peerClientKeyFile: keyFile,
    peerTrustedCaFile: join(directory, 'ca.crt'),
  })

  /** Whether one usage is enough if the clients' CA was issued by `issuer`. */
  const acceptsOneUsage = (issuer: Certificate | undefined): boolean | undefined => {
    writeFileSync(clientCaFile, companyCa(issuer).pem)
    const credentials = openCredentials(config, silent)
    credentials.close()
    return credentials.peers?.acceptsOneUsage
  }

  // The clients' CA is a separate root, or a sibling of the peers' CA.
  expect(acceptsOneUsage(undefined)).toBe(true)
  expect(acceptsOneUsage(root)).toBe(true)
  // It is below the peers' CA, directly or through an intermediate.
  expect(acceptsOneUsage(peerCa)).toBe(false)
  expect(acceptsOneUsage(companyCa(peerCa))).toBe(false)
})
