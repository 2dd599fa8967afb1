import { chmodSync, rmSync, writeFileSync } from 'node:fs'
import { generateKeyPairSync } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { configFor, silent } from '../../test/fixtures/one-node.ts'
import { authority, verdictOn, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { openCredentials } from './open.ts'

// A TLS file that is missing, damaged or of the wrong kind is reported at startup with its flag. `writeTlsFiles` writes
// valid files, a.crt, a.key and ca.crt, which a test then spoils. `verdictOn` opens them and returns the error message.

describe('a certificate or CA file', () => {
  test('without a certificate is refused', () => {
    const badCertificate = writeTlsFiles()
    writeFileSync(badCertificate.settings.certificate.path, 'nothing')
    const badCa = writeTlsFiles({ trustedCa: 'nothing' })

    expect(verdictOn(badCertificate)).toMatch(/^--cert-file .*a.crt has no certificate in PEM/)
    expect(verdictOn(badCa)).toMatch(/^--trusted-ca-file .*ca.crt has no certificate in PEM/)
  })

  test('with a damaged certificate is refused', () => {
    const files = writeTlsFiles()
    // A certificate's base64 text begins with M. Replace that beginning.
    writeFileSync(files.settings.certificate.path, authority.pem.replace(/M.{20}/, 'AAAA'))

    expect(verdictOn(files)).toMatch(/^--cert-file .* has a certificate that cannot be read/)
  })
})

describe('a key file', () => {
  test('that is missing is refused', () => {
    const files = writeTlsFiles()
    rmSync(files.settings.key.path)

    expect(verdictOn(files)).toMatch(/^--key-file .*a.key cannot be read: ENOENT/)
  })

  test('that holds a certificate is refused', () => {
    const files = writeTlsFiles()
    writeFileSync(files.settings.key.path, authority.pem)

    expect(verdictOn(files)).toMatch(/^--key-file .*a.key has no private key in PEM/)
  })

  test('that is password-protected is refused', () => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const files = writeTlsFiles()
    const options = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' } as const
    writeFileSync(files.settings.key.path, privateKey.export(options))

    expect(verdictOn(files)).toMatch(/^--key-file .* is encrypted/)
  })

  test('that belongs to another certificate is refused', () => {
    const files = writeTlsFiles({ pair: { ...authority.issue(), key: authority.issue().key } })

    expect(verdictOn(files)).toMatch(/^--key-file .*a.key is not the key of --cert-file .*a.crt/)
  })

  test('that is world-readable causes a warning', () => {
    const exposed = writeTlsFiles()
    chmodSync(exposed.settings.key.path, 0o644)
    exposed.open()

    expect(exposed.logged).toContainEqual(
      expect.stringMatching(/^warn: --key-file .* is accessible to all users.*chmod 600/),
    )
  })
})

test('all unreadable files are reported at once', () => {
  const config = configFor('m1', {
    listenClientUrls: 'https://127.0.0.1:0',
    certFile: '/nowhere/server.crt',
    keyFile: '/nowhere/server.key',
    initialCluster: 'm1=https://127.0.0.1:2380',
    peerCertFile: '/nowhere/peer.crt',
    peerKeyFile: '/nowhere/peer.key',
    peerTrustedCaFile: '/nowhere/ca.crt',
  })

  const flags = ['--cert-file', '--key-file', '--peer-cert-file', '--peer-key-file', '--peer-trusted-ca-file']
  const lines = flags.map((flag) => `${flag} /nowhere/.* cannot be read: .*`)
  expect(() => openCredentials(config, silent)).toThrow(new RegExp(`^${lines.join('\n')}$`))
})
