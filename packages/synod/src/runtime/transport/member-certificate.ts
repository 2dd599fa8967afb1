import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { verifiedCertificate } from '../../platform/index.ts'
import { alternativeNames, memberNamesIn } from './certificate-names.ts'
import type { PeerTls } from './tls-settings.ts'

// Decides whether a peer's certificate could belong to any member. Clients have certificates from the same CA, so the
// CA's signature alone does not show that. A member's certificate normally contains the member's name.

/** Returns why a certificate cannot belong to any member (a client's, for example), or undefined if it can. */
export function certificateProblem(certificate: X509Certificate, tls: PeerTls): string | undefined {
  // `tls.refuses` is the last check for any certificate. It returns a further reason to refuse it, or undefined.
  const namesMember = memberNamesIn(certificate).length > 0
  if (namesMember) return tls.refuses(certificate)

  // etcd's certificates name only hosts. They are accepted only with the setting `identifiesByHost`.
  if (tls.identifiesByHost !== true)
    return 'its certificate names no member: create a member certificate with `synod certificates create`'

  // Such a certificate must be valid for both servers and clients, which tells it from a mere client's. The setting
  // `acceptsOneUsage` drops this rule, for deployments that keep clients out in another way.
  if (tls.acceptsOneUsage !== true && !isForServersAndClients(certificate))
    return 'its certificate is not a peer certificate, which has the extended key usages serverAuth and clientAuth'

  const namesHost = alternativeNames(certificate).some((entry) => /^(DNS|IP Address):/.test(entry))
  if (!namesHost) return 'its certificate names neither a member nor a host'
  return tls.refuses(certificate)
}

/** The object identifiers of the extended key usages serverAuth and clientAuth (RFC 5280 §4.2.1.12). */
const serverAndClientUsages = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']

function isForServersAndClients(certificate: X509Certificate): boolean {
  // `keyUsage` lists the extended key usages. Despite its type, it is undefined if the certificate does not restrict
  // them.
  const usages: readonly string[] | undefined = certificate.keyUsage
  return usages === undefined || serverAndClientUsages.every((usage) => usages.includes(usage))
}

/**
 * Returns why the peer's certificate cannot belong to any member, or undefined if it can. This does not ask which
 * member the peer is, so it can be used before the peer has claimed an ID.
 */
export function membershipProblem(socket: Socket, tls: PeerTls): string | undefined {
  // With this setting, TLS only encrypts, and no certificate is verified.
  if (tls.trustsAnybody === true) return undefined

  const certificate = certificateOf(socket)
  return certificate === undefined ? 'it presented no certificate' : certificateProblem(certificate, tls)
}

/** Returns the peer's verified certificate. Undefined if there is none, as on a connection without TLS. */
export function certificateOf(socket: Socket): X509Certificate | undefined {
  // The bundled command loads `node:tls` only when it is first used. Testing for `encrypted` before mentioning
  // `TLSSocket` keeps a plaintext member from loading it.
  const isSecure = 'encrypted' in socket && socket instanceof TLSSocket
  return isSecure ? verifiedCertificate(socket) : undefined
}
