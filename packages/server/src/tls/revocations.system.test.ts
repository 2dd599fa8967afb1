import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { X509Certificate } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { Malformed } from 'synod/internal/core'
import { silent } from '../../test/fixtures/one-node.ts'
import { revocationLists } from '../../test/fixtures/certificates.ts'
import { ca as companyCa, Certificate } from '../../test/fixtures/company-pki.ts'
import { acceptAny, authority, checkTwice, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { Credentials } from './credentials.ts'
import { readRevocations } from './revocation-lists.ts'
import type { TlsSettings } from '../config/tls/tls-settings.ts'

// `--client-crl-file` names certificate revocation lists, which are parsed at startup and reloaded like the other TLS
// files. `writeTlsFiles` writes the port's own valid certificate, key and CA.

function openWithRevocations(settings: TlsSettings, path: string): Credentials {
  const revocations = { flag: '--client-crl-file', path }
  return new Credentials({ ...settings, revocations }, ['server'], acceptAny, silent)
}

describe('certificate revocation lists', () => {
  // `revocationLists` has two lists in PEM. The first is empty. In the second, the issuer "ca" revokes the serial
  // numbers 01 and 80FF.
  const pem = Buffer.from(revocationLists)
  const base64Bodies = revocationLists.match(/(?<=BEGIN X509 CRL-----)[^-]+/g) ?? []
  const secondListInDer = Buffer.from(base64Bodies[1] ?? '', 'base64')

  test('are read from PEM and DER', () => {
    const revoked = new Map([['ca', new Set([1n, 0x80ffn])]])

    expect(readRevocations(pem)).toEqual(revoked)
    expect(readRevocations(secondListInDer)).toEqual(revoked)
  })

  test.each([
    { what: 'truncated DER', file: secondListInDer.subarray(0, -1) },
    { what: 'truncated PEM', file: pem.subarray(0, -30) },
    { what: 'an empty file', file: Buffer.alloc(0) },
    { what: 'a certificate in PEM', file: Buffer.from(authority.pem) },
    { what: 'a certificate in DER', file: new X509Certificate(authority.pem).raw },
  ])('cannot be read from $what', ({ file }) => {
    expect(() => readRevocations(file)).toThrow(Malformed)
  })

  test('must exist at startup', () => {
    const { settings, directory } = writeTlsFiles()

    expect(() => openWithRevocations(settings, join(directory, 'revoked'))).toThrow(
      /^--client-crl-file .* cannot be read/,
    )
  })

  test('are refused if the file is endless', () => {
    const { settings } = writeTlsFiles()

    expect(() => openWithRevocations(settings, '/dev/zero')).toThrow('--client-crl-file /dev/zero has more than 100 MB')
  })

  test('refuse a certificate once the file lists it, and stay in effect if the file is damaged', async () => {
    const root = companyCa()
    const { settings, directory } = writeTlsFiles({ trustedCa: root.pem })
    const listFile = join(directory, 'revoked')
    writeFileSync(listFile, revocationLists)
    const credentials = openWithRevocations(settings, listFile)
    const leaf = new Certificate({}, root)
    const revoked = new X509Certificate(leaf.pem)
    const other = new X509Certificate(new Certificate({}, root).pem)
    expect(credentials.refuses(revoked)).toBeUndefined()

    // `revocation()` returns a list that revokes the leaf. A changed file is loaded once two checks in a row find it.
    for (const content of [leaf.revocation(), 'damaged']) {
      writeFileSync(listFile, content)
      await checkTwice(credentials)
      expect(credentials.refuses(revoked)).toContain('was revoked')
      expect(credentials.refuses(other)).toBeUndefined()
    }
  })
})
