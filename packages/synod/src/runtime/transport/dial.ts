import { connect as connectPlain, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { tlsFailure } from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { checkServerName, keepAlive, lookupName } from '../../platform/index.ts'
import { connectWithKey, isHandshakeRefused, keyConfirmed, secretFailure } from '../tls/secret-handshake.ts'
import { isSecret } from '../tls/secrets.ts'
import { withoutZone } from './certificate-names.ts'
import type { PeerSecurity } from './tls-settings.ts'

/** Returns why this address cannot be dialed, or undefined if it can. */
export function dialProblem(
  { secure }: Address,
  tls: PeerSecurity | undefined,
  certificateSetting = 'set `secret` or `tls`',
): string | undefined {
  if (!secure || tls !== undefined) return undefined
  return `its URL is https://, but this member has no certificate (${certificateSetting})`
}

/**
 * Begins to connect to a peer, with TLS if its URL is https://. Returns the socket, and the name of the event after
 * which bytes may be sent. Throws an `Error` if there is a `dialProblem`.
 *
 * With a secret, it offers the key at `keyIndex`, whatever the URL's scheme is. The membership may still have http://
 * URLs from before the cluster had a secret.
 */
export function dialPeer(
  address: Address,
  tls: PeerSecurity | undefined,
  keyIndex: number,
): { readonly socket: Socket; readonly ready: 'connect' | 'secureConnect' | typeof keyConfirmed } {
  const { host, port, secure } = address

  if (isSecret(tls)) {
    const socket = connectWithKey({ host, port, lookup: lookupName }, tls, keyIndex)
    return { socket: withTcpOptions(socket), ready: keyConfirmed }
  }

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
  return { socket: withTcpOptions(socket), ready: 'secureConnect' }
}

/** `tls.connect` ignores these as options. */
function withTcpOptions(socket: Socket): Socket {
  return socket.setNoDelay(true).setKeepAlive(true, keepAlive.keepAliveInitialDelay)
}

/** Explains the error of a socket from `dialPeer`. Returns undefined if it has nothing to do with TLS. */
export function dialFailure(error: Error, tls: PeerSecurity | undefined): string | undefined {
  if (isSecret(tls)) return secretFailure(error, 'member')

  const problem = tlsFailure(error)
  return isHandshakeRefused(error) ? `${problem}; it may have a secret instead of certificates` : problem
}

/** The TLS alert `protocol_version` (RFC 8446 §6), which a member with a secret sends to a peer without TLS. */
export const tlsRequiredAlert: Uint8Array = Uint8Array.of(21, 3, 3, 0, 2, 2, 70)

/** Returns what is wrong if the first bytes from a peer are a TLS alert, instead of a response. */
export function tlsRequiredProblem(firstBytes: Uint8Array): string | undefined {
  if (firstBytes[0] !== tlsRequiredAlert[0]) return undefined
  return 'it requires TLS, but this member has neither a secret nor certificates for it'
}
