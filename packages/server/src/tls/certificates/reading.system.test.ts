import { createPrivateKey, X509Certificate } from 'node:crypto'
import { certificatesIn } from 'synod/internal/runtime'
import { expect, test } from 'vitest'
import { TestAuthority } from '../../../test/fixtures/certificates.ts'
import { pemOf } from './reading.ts'

// Goal: certificates and keys are accepted in every common encoding.

const { certificate, key } = new TestAuthority().issue()
const x509 = new X509Certificate(certificate)

function fingerprints(pem: string): string[] {
  return certificatesIn(pem).map(({ fingerprint256 }) => fingerprint256)
}

test('a certificate is read from PEM, from DER, and from UTF-16 as Windows saves it', () => {
  const wide = Buffer.from(`\uFEFF${certificate}`, 'utf16le')

  for (const bytes of [Buffer.from(certificate), x509.raw, wide, Buffer.from(wide).swap16()]) {
    const pem = pemOf(bytes)

    expect(fingerprints(pem)).toEqual([x509.fingerprint256])
    // OpenSSL looks for it at the beginning of a line.
    expect(pem).toMatch(/^-----BEGIN CERTIFICATE-----$/m)
  }
})

test.each(['pkcs8', 'sec1'] as const)('a key is read from DER in the format %s', (type) => {
  const der = createPrivateKey(key).export({ type, format: 'der' })

  expect(createPrivateKey(pemOf(der)).equals(createPrivateKey(key))).toBe(true)
})

test('a file that is neither PEM nor DER yields nothing', () => {
  expect(fingerprints(pemOf(Uint8Array.of(0x30, 0x82, 1, 1, 0)))).toEqual([])
  expect(fingerprints(pemOf(Uint8Array.of()))).toEqual([])
})
