import type { Logger } from '../../core/index.ts'
import type { OwnCredentials } from '../../runtime/tls/own-credentials.ts'
import { memberNamesIn } from '../../runtime/transport/certificate-names.ts'

/** A warning is logged this long before the certificate expires: 30 days. */
const warningMs = 30 * 86_400_000

/** When the certificate that is now in effect expires, in milliseconds since 1970. */
export function expiryOf({ certificate }: OwnCredentials): number {
  return Date.parse(certificate.validTo)
}

/**
 * Logs the problems of this member's TLS certificate at startup. Peers refuse a certificate that has expired, or that
 * lacks the member's name, `node`. Only they would learn the reason, so this member checks for itself. It starts
 * anyway, because it may have no peers.
 */
export function checkOwnCertificate(credentials: OwnCredentials, node: string, log: Logger): void {
  // Credentials that come from files can be reloaded. The others were passed as texts, in a different option.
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
  const dateAndRemedy = `${new Date(expiry).toISOString()}: ${remedy}`
  if (expiry < Date.now()) log.error(`${option} expired at ${dateAndRemedy}`)
  else if (expiry < Date.now() + warningMs) log.warn(`${option} expires at ${dateAndRemedy}`)
}
