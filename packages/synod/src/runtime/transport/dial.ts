import { connect as connectPlain, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { Address } from '../../member/index.ts'
import { checkServerName, keepAlive, lookupName } from '../../platform/index.ts'
import { withoutZone } from './certificate-names.ts'
import type { PeerTls } from './tls-settings.ts'

/** Returns why this address cannot be dialed, or undefined if it can. */
export function dialProblem({ secure }: Address, tls: PeerTls | undefined): string | undefined {
  if (!secure || tls !== undefined) return undefined
  return 'its URL is https://, but this member has no certificate (--peer-cert-file)'
}

/**
 * Begins to connect to a peer, with TLS if its URL is https://. Returns the socket, and the name of the event after
 * which bytes may be sent. Throws an `Error` if there is a `dialProblem`.
 */
export function dialPeer(
  address: Address,
  tls: PeerTls | undefined,
): { readonly socket: Socket; readonly ready: 'connect' | 'secureConnect' } {
  const { host, port, secure } = address

  if (!secure) {
    const socket = connectPlain({ host, port, lookup: lookupName, noDelay: true, ...keepAlive })
    return { socket, ready: 'connect' }
  }

  if (tls === undefined) throw new Error(dialProblem(address, tls))
  // The server name (SNI) must be left empty for an IP address (RFC 6066 §3).
  const servername = isIP(host) === 0 ? host : ''
  const socket = connectTls({
    host,
    port,
    lookup: lookupName,
    servername,
    secureContext: tls.context(),
    rejectUnauthorized: tls.trustsAnybody !== true,
    checkServerIdentity: (_, certificate) => {
      // Node.js also accepts a host that is only in the certificate's common name (CN). If hosts identify members, that
      // is too weak, so the common name is hidden from the check.
      const subject = tls.identifiesByHost === true ? { ...certificate.subject, CN: '' } : certificate.subject
      return checkServerName(withoutZone(host), { ...certificate, subject })
    },
  })
  socket.setNoDelay(true)
  socket.setKeepAlive(true, keepAlive.keepAliveInitialDelay)
  return { socket, ready: 'secureConnect' }
}
