import { connect, isIP, type Socket } from 'node:net'
import type { SecureContext, TLSSocket } from 'node:tls'
import type { Logger } from '../../core/index.ts'
import { addressIn, type Address } from '../../member/membership/contact.ts'
import { lookupName } from '../../platform/name-lookup.ts'
import { verifiedCertificate } from '../../platform/tls.ts'
import { namesFiles, type MemberTls, type TlsFiles } from '../../runtime/member-addresses.ts'
import { OwnCredentials } from '../../runtime/tls/own-credentials.ts'
import { memberNamesIn } from '../../runtime/transport/certificate-names.ts'

/** Returns undefined unless the text is `host:port`. */
export function parseAddress(text: unknown): Address | undefined {
  const address = typeof text === 'string' ? addressIn(`http://${text}`) : undefined
  return address?.port === 0 ? undefined : address
}

/** Throws a `TypeError` unless the text is `host:port`. */
export function checkAddress(where: string, text: unknown): Address {
  const address = parseAddress(text)
  if (address === undefined) throw new TypeError(`${where}: ${JSON.stringify(text)} is not host:port`)
  return address
}

/** Throws a `TypeError` if the certificates are unusable. Only a client with certificates loads `node:tls`. */
export function clientCredentials(tls: MemberTls | TlsFiles, log: Logger): OwnCredentials {
  // Without `ca`, Node.js would trust the public authorities.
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
 * Connects to a member. The host that is dialed may be a load balancer or a forwarded port, so its name is not checked.
 * Instead, the certificate must name some member. `done` is called once the socket is connected, with a `problem` if
 * the other side must not be used.
 */
export function dial(address: string, tls: SecureContext | undefined, done: (problem?: string) => void): Socket {
  const { host, port } = checkAddress('address', address)
  const target = { host, port, lookup: lookupName }
  if (tls === undefined) return connect({ ...target, noDelay: true }, () => done())

  const socket = process.getBuiltinModule('node:tls').connect({
    ...target,
    // TLS does not allow an IP address as the server name.
    servername: isIP(host) === 0 ? host : '',
    secureContext: tls,
    rejectUnauthorized: true,
    checkServerIdentity: () => undefined,
  })
  socket.once('secureConnect', () => done(isMember(socket) ? undefined : 'its certificate was not issued to a member'))
  return socket.setNoDelay(true)
}
