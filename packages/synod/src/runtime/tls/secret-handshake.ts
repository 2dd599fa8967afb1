/**
 * Both sides of a TLS 1.3 handshake with a pre-shared key (RFC 8446 §2.2). It also has an ephemeral key exchange, so a
 * secret that leaks later does not reveal recorded traffic.
 *
 * A handshake offers one key, by an _identity_ in plain text: `synod ROLE ID`. A dialer with several keys connects once
 * for each until one is accepted, and appends ` more` to every identity but the last.
 *
 * TLS lets a handshake complete without the offered key: with a certificate, or by resuming an earlier session. So both
 * sides check afterward that the key was used.
 *
 * @module
 */
import type { ConnectionOptions, SecureContext, Server, TlsOptions, TLSSocket } from 'node:tls'
import { present, tlsFailure } from '../../core/index.ts'
import type { PresharedKey, PresharedKeys, Role } from './secrets.ts'

/**
 * OpenSSL ties a pre-shared key to SHA-256, which rules out its default suite. Of the other two, this one is the faster
 * on processors with AES instructions. The empty `ca` saves loading the public authorities.
 */
const protocol = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256', ca: [] } satisfies TlsOptions

/** The event of a socket from `connectWithKey` after which bytes may be sent. */
export const keyConfirmed = 'keyConfirmed'

/** The other side has completed the handshake with a certificate, and so has not shown that it knows the key. */
class KeyNotUsed extends Error {}

/** All dialers share it, because it holds no key. */
let dialingContext: SecureContext | undefined

/** Begins to connect, and offers the key at `keyIndex`. The socket emits either `keyConfirmed` or an error. */
export function connectWithKey(target: ConnectionOptions, { keys }: PresharedKeys, keyIndex: number): TLSSocket {
  const tls = process.getBuiltinModule('node:tls')
  const key = present(keys[keyIndex], 'the offered key is in the list')
  const identity = keyIndex === keys.length - 1 ? identityOf(key) : `${identityOf(key)} more`

  dialingContext ??= tls.createSecureContext(protocol)
  const socket = tls.connect({
    ...target,
    secureContext: dialingContext,
    pskCallback: () => ({ identity, psk: key.value.export() }),
    // No certificate is acceptable, whoever has issued it. The listener below refuses them all.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  })

  socket.once('secureConnect', () => {
    // OpenSSL reports a pre-shared key as a reused session. No real session was offered.
    if (socket.isSessionReused()) socket.emit(keyConfirmed)
    else socket.destroy(new KeyNotUsed())
  })
  return socket
}

function identityOf({ role, id }: PresharedKey): string {
  return `synod ${role} ${id}`
}

/** Whether the other side has refused the handshake with the TLS alert that a listener sends for an unknown key. */
export function isHandshakeRefused(error: Error): boolean {
  return /ALERT_HANDSHAKE_FAILURE/.test(tlsFailure(error) ?? '')
}

/** Whether the other side has sent something other than TLS. */
export function isPlaintext(error: Error): boolean {
  return /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST/.test(tlsFailure(error) ?? '')
}

/** Whether a dialer should connect again at once, with the key after `keyIndex`. */
export function shouldOfferNextKey(error: Error, { keys }: PresharedKeys, keyIndex: number): boolean {
  return keyIndex + 1 < keys.length && isHandshakeRefused(error)
}

/** Explains the error of a socket from `connectWithKey`. Returns undefined if it has nothing to do with TLS. */
export function secretFailure(error: Error, dialer: Role): string | undefined {
  if (error instanceof KeyNotUsed) return `it uses certificates, but this ${dialer} has a secret`
  if (isPlaintext(error)) return `it does not use TLS, but this ${dialer} has a secret`
  if (!isHandshakeRefused(error)) return tlsFailure(error)

  return dialer === 'member'
    ? 'it has a different secret: all members need the same `secret`'
    : "it does not accept this secret: `connect` needs the member's `clients.secret`, and administration its `secret`"
}

interface ListenerEvents {
  /** The dialer has shown that it knows a secret of this role. */
  accepted(socket: TLSSocket, role: Role): void
  /** The handshake has failed, and the receiver must close the socket. `error` is undefined if TLS itself succeeded. */
  refused(socket: TLSSocket, reason: string, error?: Error): void
}

/** Returns a server that is not listening yet, and accepts only handshakes with one of these keys. */
export function createSecretServer({ keys }: PresharedKeys, options: TlsOptions, events: ListenerEvents): Server {
  const { createServer } = process.getBuiltinModule('node:tls')
  const { constants } = process.getBuiltinModule('node:crypto')
  /** The identity that each dialer has offered. It is only a claim until the handshake is complete. */
  const offers = new WeakMap<TLSSocket, string>()
  const keyFor = (identity: string | undefined): PresharedKey | undefined =>
    keys.find((key) => identityOf(key) === identity?.replace(/ more$/, ''))

  const server = createServer({
    ...options,
    ...protocol,
    // Without tickets, no session can be resumed. A resumed session would not show that the dialer still has the key.
    secureOptions: constants.SSL_OP_NO_TICKET,
    pskCallback: (socket, identity) => {
      offers.set(socket, identity)
      return keyFor(identity)?.value.export() ?? null
    },
  })

  server.on('secureConnection', (socket) => {
    const key = keyFor(offers.get(socket))
    if (key !== undefined && socket.isSessionReused()) events.accepted(socket, key.role)
    else events.refused(socket, 'its handshake did not use the secret')
  })

  server.on('tlsClientError', (error, socket) => {
    const identity = offers.get(socket)
    const isUnknown = keyFor(identity) === undefined
    // This is normal during a rotation. If the dialer's last key is unknown too, that refusal is reported.
    if (isUnknown && identity?.endsWith(' more') === true) socket.destroy()
    else events.refused(socket, refusalReason(error, identity, keys), error)
  })
  return server
}

function refusalReason(error: Error, identity: string | undefined, keys: readonly PresharedKey[]): string {
  if (isPlaintext(error)) return 'it does not use TLS, but this member has a secret'

  // Without a usable key, OpenSSL looks for a certificate to sign with, and this is how it reports that there is none.
  const problem = tlsFailure(error) ?? error.message
  if (!/NO_SUITABLE_SIGNATURE_ALGORITHM/.test(problem)) return problem

  if (identity === undefined) return 'it offered no secret: it may use certificates, but this member has a secret'
  if (!identity.startsWith('synod client ')) return "its secret is different from this member's `secret`"
  return keys.some(({ role }) => role === 'client')
    ? "its secret is different from this member's `clients.secret`"
    : 'it is a client, but no `clients.secret` is set for this address'
}
