import type { Logger } from '../core/index.ts'
import type { OwnCredentials } from '../runtime/tls/own-credentials.ts'
import { memberNamesIn } from '../runtime/transport/certificate-names.ts'

/** A warning is logged this long before the certificate expires: 30 days. */
const warningMs = 30 * 86_400_000

/** When the certificate that is now in effect expires, in milliseconds since 1970. */
export function expiryOf({ certificate }: OwnCredentials): number {
  return Date.parse(certificate.validTo)
}

/**
 * Logs an error if this member's certificate does not name it (`node`) or has expired, and a warning if it expires
 * soon. Peers refuse such a certificate, but the failed handshake tells only them why. The member still starts, because
 * it may have no peers.
 */
export function checkOwnCertificate(credentials: OwnCredentials, node: string, log: Logger): void {
  const option = credentials.isReloadable ? 'tlsFiles.certFile' : 'tls.cert'
  const names = memberNamesIn(credentials.certificate)
  if (!names.includes(node)) {
    const named = names.length === 0 ? 'no member' : `member ${names.join(' and ')}`
    log.error(
      `${option} names ${named}, so peers will refuse it: ` +
        `use members/${node}/peer.crt and peer.key from \`synod certificates create\``,
    )
  }

  const expiry = expiryOf(credentials)
  const remedy = credentials.isReloadable ? 'renew it; no restart is needed' : 'renew it, and restart this member'
  const advice = `${new Date(expiry).toISOString()}: ${remedy}`
  if (expiry < Date.now()) log.error(`${option} expired at ${advice}`)
  else if (expiry < Date.now() + warningMs) log.warn(`${option} expires at ${advice}`)
}
