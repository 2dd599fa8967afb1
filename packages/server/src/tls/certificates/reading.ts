import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readStartupFile, type InputLimit } from '../../base/input.ts'
import { purposeIds, type Purpose } from './certificate.ts'

const dayMs = 86_400_000

/** Far above any real file. The limit keeps a wrong path, such as /dev/zero, from exhausting the memory. */
export const tlsFileLimit: InputLimit = { bytes: 100_000_000 }

/**
 * Whether a certificate is close enough to its expiry for a warning. Warnings begin when half of its lifetime is left,
 * but between 14 and 30 days before the expiry. So a short-lived certificate, which is presumably renewed
 * automatically, gets its warning later than the usual 30 days before.
 */
export function expiresSoon(certificate: X509Certificate, now: number): boolean {
  const lifetime = daysLeft(certificate, Date.parse(certificate.validFrom))
  return daysLeft(certificate, now) < Math.min(30, Math.max(14, lifetime / 2))
}

/** Reads certificates, a key or revocation lists. Throws a `CommandError` that starts with `name`. */
export function readTlsFile(file: string, name: string): Buffer {
  return readStartupFile(file, name, tlsFileLimit)
}

/**
 * Converts a certificate or key file to ASCII PEM. The file may also hold a single item in DER, or PEM in UTF-16, as
 * some Windows programs save it. Returns '' for DER that is neither a certificate nor a private key.
 */
export function pemOf(bytes: Uint8Array): string {
  const [first, second = 0] = bytes
  // DER starts with the sequence tag 0x30 and a length. Text may start with 0x30 too, which is the digit '0', so the
  // length is checked as well. It is either in the long form (0x80 or more), or the number of bytes that follow.
  const isDer = first === 0x30 && (second >= 0x80 || bytes.length === second + 2)
  if (isDer) return pemOfDer(Buffer.from(bytes)) ?? ''

  // Without its zero bytes, ASCII in UTF-16 is plain ASCII.
  const text = Buffer.from(bytes.filter((byte) => byte !== 0)).toString('utf8')
  // Remove a byte-order mark. That of UTF-8 was decoded as U+FEFF, and the two bytes of UTF-16's as U+FFFD.
  return text.replace(/^[\uFEFF\uFFFD]+/, '')
}

/** Tries to read DER as a certificate, and then in each format of private keys. Returns undefined if all fail. */
function pemOfDer(der: Buffer): string | undefined {
  const readCertificate = (): string => new X509Certificate(der).toString()
  const readKey = (type: 'pkcs8' | 'sec1' | 'pkcs1'): string =>
    createPrivateKey({ key: der, format: 'der', type }).export({ type: 'pkcs8', format: 'pem' })

  for (const read of [readCertificate, () => readKey('pkcs8'), () => readKey('sec1'), () => readKey('pkcs1')]) {
    try {
      return read()
    } catch {
      // Try the next format.
    }
  }
  return undefined
}

/** Whole days until the certificate expires. Negative if it has expired. */
export function daysLeft(certificate: X509Certificate, now: number): number {
  return Math.floor((Date.parse(certificate.validTo) - now) / dayMs)
}

/** The certificate's extended key usages. Returns undefined if it names none, and so is valid for all purposes. */
export function purposesOf(certificate: X509Certificate): readonly Purpose[] | undefined {
  // Despite its name, `keyUsage` has the extended key usages. It is undefined if there are none, although the types of
  // Node.js say otherwise.
  const ids: readonly string[] | undefined = certificate.keyUsage
  if (ids === undefined) return undefined
  return (['server', 'client'] as const).filter((purpose) => ids.includes(purposeIds[purpose]))
}
