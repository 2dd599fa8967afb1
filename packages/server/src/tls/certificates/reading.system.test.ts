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
  const utf16 = Buffer.from(`\uFEFF${certificate}`, 'utf16le')
  const utf16BigEndian = Buffer.from(utf16).swap16()
  const der = x509.raw

  for (const bytes of [Buffer.from(certificate), der, utf16, utf16BigEndian]) {
    const pem = pemOf(bytes)

    expect(fingerprints(pem)).toEqual([x509.fingerprint256])
    // OpenSSL needs this marker at the beginning of a line, so no byte-order mark may be left before it.
    expect(pem).toMatch(/^-----BEGIN CERTIFICATE-----$/m)
  }
})

test.each(['pkcs8', 'sec1'] as const)('a key is read from DER in the format %s', (type) => {
  const der = createPrivateKey(key).export({ type, format: 'der' })

  expect(createPrivateKey(pemOf(der)).equals(createPrivateKey(key))).toBe(true)
})

test('a file that is neither PEM nor DER yields nothing', () => {
  const truncatedDer = Uint8Array.of(0x30, 0x82, 1, 1, 0)

  expect(fingerprints(pemOf(truncatedDer))).toEqual([])
  expect(fingerprints(pemOf(Uint8Array.of()))).toEqual([])
})
