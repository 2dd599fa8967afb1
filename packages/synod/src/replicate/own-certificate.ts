import { X509Certificate } from 'node:crypto'
import type { Logger } from '../core/index.ts'
import { memberNamesIn } from '../runtime/transport/certificate-names.ts'

const warningMs = 30 * 86_400_000

/**
 * Logs why the peers will refuse this member's certificate, which a failed handshake reports only to them. The member
 * still starts, because it may have no peers. Returns when the certificate expires, in milliseconds since 1970.
 */
export function checkOwnCertificate(pem: string, node: string, log: Logger): number {
  const certificate = parse(pem)
  const names = memberNamesIn(certificate)
  if (!names.includes(node))
    log.error(
      `tls.cert names ${names.length === 0 ? 'no member' : `member ${names.join(' and ')}`}, so peers will refuse it: ` +
        `use members/${node}/peer.crt and peer.key from \`synod certificates create\``,
    )
  const expiry = Date.parse(certificate.validTo)
  const advice = `${new Date(expiry).toISOString()}: renew it, and restart this member`
  if (expiry < Date.now()) log.error(`tls.cert expired at ${advice}`)
  else if (expiry < Date.now() + warningMs) log.warn(`tls.cert expires at ${advice}`)
  return expiry
}

function parse(pem: string): X509Certificate {
  try {
    return new X509Certificate(pem)
  } catch (error) {
    throw new TypeError('tls.cert must contain a certificate in PEM format', { cause: error })
  }
}
