import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type { PeerCertificate, SecureContext, SecureContextOptions, Server, TLSSocket } from 'node:tls'

// Where Node.js and Go verify certificates differently, these functions follow Go, as etcd's users expect.
// They load Node.js's modules on first use, so that importing `synod` does not.

/**
 * Creates a context that trusts every certificate in `ca`, even that of an intermediate CA. Without
 * `allowPartialTrustChain`, OpenSSL would require the chain to end in a self-signed root.
 */
export function secureContextOf(options: SecureContextOptions): SecureContext {
  const tls = process.getBuiltinModule('node:tls')
  return tls.createSecureContext({ ...options, allowPartialTrustChain: options.ca !== undefined })
}

/** Sets or replaces a server's certificates, and trusts `ca` as `secureContextOf` does. */
export function setServerCertificates(server: Server, options: SecureContextOptions, verifiesClients: boolean): void {
  const { constants } = process.getBuiltinModule('node:crypto')

  // A server that verifies its clients issues no tickets for resuming a session. A resumed session would lack the
  // client's intermediate certificates, and could outlive the client's certificate.
  const secureOptions = (options.secureOptions ?? 0) | (verifiesClients ? constants.SSL_OP_NO_TICKET : 0)
  server.setSecureContext({ ...options, secureOptions })

  // A server ignores the option `allowPartialTrustChain`, so it is set through an undocumented field of the server. On
  // a runtime without that field, `ca` must include the root certificate.
  const shared = Reflect.get(server, '_sharedCreds') as { context?: { setAllowPartialTrustChain?(): void } } | undefined
  if (options.ca !== undefined) shared?.context?.setAllowPartialTrustChain?.()
}

const verifiedCertificates = new WeakMap<TLSSocket, X509Certificate | undefined>()

/**
 * Returns the other side's certificate if it was verified, and otherwise undefined.
 *
 * The certificate's `issuerCertificate` leads through all further certificates that the other side sent, whether or not
 * they really are its issuers. Node.js 20 and 22 provide that chain only on the first call, so the result is cached.
 */
export function verifiedCertificate(socket: TLSSocket): X509Certificate | undefined {
  if (!socket.authorized) return undefined
  if (!verifiedCertificates.has(socket)) verifiedCertificates.set(socket, socket.getPeerX509Certificate())
  return verifiedCertificates.get(socket)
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
  // `CN` is a string, or an array if there are several.
  const name = [subject?.CN].flat().at(-1)
  return name === '' ? undefined : name
}

/**
 * Whether one of the certificate's subject alternative names matches this host name. The common name does not count.
 */
export function hasDnsName(certificate: X509Certificate, host: string): boolean {
  // "a.example." is another spelling of "a.example". A name that is only a dot is left alone.
  const withoutTrailingDot = host.replace(/(?<=.)\.$/, '')
  const matches = (name: string): boolean => certificate.checkHost(name, { subject: 'never' }) !== undefined
  if (matches(host) || matches(withoutTrailingDot)) return true

  // Go accepts a certificate for `*.etcd` for the host `a.etcd`, but OpenSSL requires two labels after a wildcard. So
  // turn the host into `*.etcd`, and look for exactly that text in the certificate.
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
