import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type { PeerCertificate, SecureContext, SecureContextOptions, Server, TLSSocket } from 'node:tls'

// Where Node.js and Go verify certificates differently, these functions follow Go, as etcd's users expect.
// They load Node.js's modules on first use, so that importing `synod` does not.

/** Creates a context that trusts every certificate in `ca`. By default, OpenSSL trusts only self-signed ones. */
export function secureContextOf(options: SecureContextOptions): SecureContext {
  const tls = process.getBuiltinModule('node:tls')
  return tls.createSecureContext({ ...options, allowPartialTrustChain: options.ca !== undefined })
}

/**
 * Sets or replaces a server's certificates, and trusts `ca` as `secureContextOf` does. A server that verifies its
 * clients resumes no sessions: a session omits the client's intermediates, and can outlive its certificate.
 */
export function setServerCertificates(server: Server, options: SecureContextOptions, verifiesClients: boolean): void {
  const { constants } = process.getBuiltinModule('node:crypto')
  const secureOptions = (options.secureOptions ?? 0) | (verifiesClients ? constants.SSL_OP_NO_TICKET : 0)
  server.setSecureContext({ ...options, secureOptions })

  // A server ignores the option `allowPartialTrustChain`, so it is set through an undocumented field of the server. On
  // a runtime without that field, `ca` must include the root certificate.
  const shared = Reflect.get(server, '_sharedCreds') as { context?: { setAllowPartialTrustChain?(): void } } | undefined
  if (options.ca !== undefined) shared?.context?.setAllowPartialTrustChain?.()
}

const verified = new WeakMap<TLSSocket, X509Certificate | undefined>()

/**
 * Returns the other side's certificate if it was verified, and otherwise undefined. Its `issuerCertificate` chain has
 * all further certificates that the other side sent, whether or not they are its issuers. The result is cached, because
 * Node.js 20 and 22 return that chain only on the first call.
 */
export function verifiedCertificate(socket: TLSSocket): X509Certificate | undefined {
  if (!socket.authorized) return undefined
  if (!verified.has(socket)) verified.set(socket, socket.getPeerX509Certificate())
  return verified.get(socket)
}

/**
 * The address of a client, even after a failed handshake has closed its TLS socket. The underlying TCP socket, in the
 * undocumented field `_parent`, still knows it.
 */
export function clientAddressOf(socket: TLSSocket): string | undefined {
  const tcpSocket = Reflect.get(socket, '_parent') as TLSSocket | null | undefined
  const address = socket.remoteAddress ?? tcpSocket?.remoteAddress
  // A listener for both families reports an IPv4 client as ::ffff:10.0.0.1.
  return address?.replace(/^::ffff:/, '')
}

/**
 * Returns the subject's common name, or undefined if it has none. Of several, it returns the last, which is the most
 * specific, as in `CN=Users, CN=alice`.
 */
export function lastCommonName({ subject }: Partial<PeerCertificate>): string | undefined {
  const name = [subject?.CN].flat().at(-1)
  return name === '' ? undefined : name
}

/** Whether a subject alternative name matches this host name. */
export function hasDnsName(certificate: X509Certificate, host: string): boolean {
  const withoutTrailingDot = host.replace(/(?<=.)\.$/, '')
  const matches = (name: string): boolean => certificate.checkHost(name, { subject: 'never' }) !== undefined
  if (matches(host) || matches(withoutTrailingDot)) return true

  // OpenSSL and Node.js require two labels after a wildcard, so `*.etcd` would not match `a.etcd`. To accept it,
  // replace the host's first label with `*`, and look for that text literally.
  const wildcard = withoutTrailingDot.replace(/^[^.]+\./, '*.')
  return certificate.checkHost(wildcard, { subject: 'never', wildcards: false }) !== undefined
}

/**
 * Like Node.js's `checkServerIdentity`, but also accepts the names that `hasDnsName` does. Undefined means accepted.
 */
export function checkServerName(host: string, certificate: PeerCertificate): Error | undefined {
  const crypto = process.getBuiltinModule('node:crypto')
  const error = process.getBuiltinModule('node:tls').checkServerIdentity(host, certificate)
  if (error === undefined) return undefined

  const isAccepted = isIP(host) === 0 && hasDnsName(new crypto.X509Certificate(certificate.raw), host)
  return isAccepted ? undefined : error
}
