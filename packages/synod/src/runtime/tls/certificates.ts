import type { X509Certificate } from 'node:crypto'

// `node:crypto` is loaded on first use, so that a program that only imports the client's `connect` does not load it.

/** All certificates in a PEM text, in order. Throws if one of them cannot be read. */
export function certificatesIn(pem: string): X509Certificate[] {
  const crypto = process.getBuiltinModule('node:crypto')
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []
  return blocks.map((block) => new crypto.X509Certificate(block))
}

/** Whether the certificate belongs to this CA: it is the CA's own certificate, or the CA has issued and signed it. */
export function isOf(certificate: X509Certificate, authority: X509Certificate): boolean {
  if (certificate.fingerprint256 === authority.fingerprint256) return true
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey)
}

/** Returns why the certificate is not valid now, or undefined if it is. The caller puts the file's name before it. */
export function dateProblem({ validFrom, validTo }: X509Certificate): string | undefined {
  const now = new Date()
  if (new Date(validTo) <= now) return `expired on ${validTo}: renew it (synod certificates create --renew)`
  if (new Date(validFrom) > now)
    return `is not valid before ${validFrom}, but the time here is ${now.toUTCString()}: check the clocks`
  return undefined
}
