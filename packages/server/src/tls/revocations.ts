import type { X509Certificate } from 'node:crypto'
import { Malformed } from 'synod/internal/core'
import { isOf } from 'synod/internal/runtime'
import { subjectText } from './certificates/subject.ts'
import { issuerOf, type Revocations } from './revocation-lists.ts'

// Checks the other side's certificate against revocation lists.

/**
 * Checks the other side's certificate (`leaf`), whose signature TLS has already verified. Returns why it must be
 * refused: it was revoked, or an intermediate or CA above it was, or its chain cannot be followed to one of
 * `authorities`. Returns undefined if it is acceptable.
 */
export function revocationProblem(
  leaf: X509Certificate,
  authorities: readonly X509Certificate[],
  revoked: Revocations,
): string | undefined {
  if (revoked.size === 0) return undefined

  const describe = ({ subject, serialNumber }: X509Certificate): string =>
    `${subjectText(subject)}, serial number ${serialNumber}`
  // As in etcd, a leaf is revoked if its serial number is on any list, whoever issued that list.
  const isLeafRevoked = [...revoked.values()].some((serials) => serials.has(serialOf(leaf.serialNumber)))
  if (isLeafRevoked) return `its certificate was revoked (${describe(leaf)})`

  // The leaf is fine, so check the CAs above it. `chain` grows as the loop finds each certificate's issuers, and
  // iterating over a Set also visits what is added meanwhile.
  const chain = new Set([leaf])
  for (const certificate of chain) {
    // The other side may have sent the issuer, or it may be one of our own CAs. `isOf(a, b)` is true if `b` issued `a`.
    if (certificate.issuerCertificate !== undefined) chain.add(certificate.issuerCertificate)
    for (const authority of authorities) if (isOf(certificate, authority)) chain.add(authority)

    if (isListed(certificate, revoked)) return `a CA of its certificate was revoked (${describe(certificate)})`
  }

  const reachesAuthority = authorities.some((authority) => chain.has(authority))
  return reachesAuthority ? undefined : 'its intermediates cannot be checked for revocation'
}

/**
 * Whether the certificate is on the list of its own issuer. Comparing the serial number alone would not do for a CA's
 * certificate. Many issuers number their certificates from 1, so a revoked leaf could have the same number as an
 * unrelated CA, and would lock out all of that CA's certificates.
 */
function isListed(certificate: X509Certificate, revoked: Revocations): boolean {
  const serial = serialOf(certificate.serialNumber)
  try {
    return [...revoked].some(([issuer, serials]) => serials.has(serial) && issuer === issuerOf(certificate))
  } catch (error) {
    // OpenSSL accepts some certificates that are not strict DER, which our reader cannot parse. We get here only if the
    // serial number is on some list, and we cannot compare the issuers. To be safe, the certificate counts as revoked.
    if (error instanceof Malformed) return true
    throw error
  }
}

/** Converts `X509Certificate.serialNumber`. Some CAs have issued negative numbers. */
function serialOf(hexadecimal: string): bigint {
  return hexadecimal.startsWith('-') ? -BigInt(`0x${hexadecimal.slice(1)}`) : BigInt(`0x${hexadecimal}`)
}
