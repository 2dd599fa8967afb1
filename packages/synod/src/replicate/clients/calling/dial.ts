import { connect, isIP, type Socket } from 'node:net'
import type { SecureContext, TLSSocket } from 'node:tls'
import { tlsFailure, type Logger } from '../../../core/index.ts'
import { addressIn, type Address } from '../../../member/membership/contact.ts'
import { lookupName } from '../../../platform/name-lookup.ts'
import { verifiedCertificate } from '../../../platform/tls.ts'
import { namesFiles, type MemberTls, type TlsFiles } from '../../../runtime/member-tls.ts'
import { OwnCredentials } from '../../../runtime/tls/own-credentials.ts'
import {
  connectWithKey,
  isHandshakeRefused,
  isPlaintext,
  keyConfirmed,
  secretFailure,
} from '../../../runtime/tls/secret-handshake.ts'
import { isSecret, type PresharedKeys } from '../../../runtime/tls/secrets.ts'
import { memberNamesIn } from '../../../runtime/transport/certificate-names.ts'

/** What a client authenticates with: its certificates, or the keys of its secret. */
export type ClientSecurity = SecureContext | PresharedKeys

/** Returns undefined unless the text is `host:port`. */
export function parseAddress(text: unknown): Address | undefined {
  // `addressIn` parses URLs, so give the text a scheme. Port 0 means "any port", which a client cannot dial.
  const address = typeof text === 'string' ? addressIn(`http://${text}`) : undefined
  return address?.port === 0 ? undefined : address
}

/** Like `parseAddress`, but throws a `TypeError` that names the option. */
export function checkAddress(optionName: string, text: unknown): Address {
  const address = parseAddress(text)
  if (address === undefined) throw new TypeError(`${optionName}: ${JSON.stringify(text)} is not host:port`)
  return address
}

/**
 * Loads a client's certificates, which are given either as PEM texts or as file paths. Throws a `TypeError` if they are
 * unusable.
 */
export function clientCredentials(tls: MemberTls | TlsFiles, log: Logger): OwnCredentials {
  // All three texts are required. In particular, without `ca`, Node.js would trust the public authorities.
  const isPem = (text: unknown): boolean => String(text).includes('-----BEGIN')
  if (!namesFiles(tls) && ![tls.cert, tls.key, tls.ca].every(isPem))
    throw new TypeError('tls: cert, key and ca must be the contents of PEM files. For paths, use `tlsFiles`')
  return new OwnCredentials(tls, log)
}

/** Whether the other side has a certificate that the CA issued to a member. */
export function isMember(socket: TLSSocket): boolean {
  const certificate = verifiedCertificate(socket)
  return certificate !== undefined && memberNamesIn(certificate).length > 0
}

/**
 * Connects to a member. `connected` is called once the socket is connected, with a `problem` if the other side must not
 * be used.
 *
 * With a secret, the key at `keyIndex` is offered.
 *
 * With TLS, the certificate is not matched against the host name, because that host may be a load balancer or a
 * forwarded port. Instead, the cluster's CA must have issued the certificate to some member.
 */
export function dial(
  address: string,
  tls: ClientSecurity | undefined,
  keyIndex: number,
  connected: (problem?: string) => void,
): Socket {
  const { host, port } = checkAddress('address', address)
  const target = { host, port, lookup: lookupName }
  if (tls === undefined) return connect({ ...target, noDelay: true }, () => connected())

  // TLS does not allow an IP address as the server name.
  const tlsTarget = { ...target, servername: isIP(host) === 0 ? host : '' }
  if (isSecret(tls)) {
    const socket = connectWithKey(tlsTarget, tls, keyIndex)
    socket.once(keyConfirmed, () => connected())
    return socket.setNoDelay(true)
  }

  // `node:tls` is loaded here, so that a client without certificates never pays for it.
  const socket = process.getBuiltinModule('node:tls').connect({
    ...tlsTarget,
    secureContext: tls,
    rejectUnauthorized: true,
    // This turns off the check of the host name. `isMember` takes its place.
    checkServerIdentity: () => undefined,
  })
  socket.once('secureConnect', () =>
    connected(isMember(socket) ? undefined : 'its certificate was not issued to a member'),
  )
  return socket.setNoDelay(true)
}

/** Explains the error of a socket from `dial`. Returns undefined if it has nothing to do with TLS. */
export function dialFailure(error: Error, tls: ClientSecurity | undefined): string | undefined {
  if (isSecret(tls)) return secretFailure(error, 'client')
  if (isPlaintext(error)) return 'it does not use TLS, but this client has the `tls` option'

  const problem = tlsFailure(error)
  return isHandshakeRefused(error) ? `${problem}; it may require a secret instead of certificates` : problem
}
