import type { TLSSocket } from 'node:tls'
import { handshakeFailure, type Logger } from '../../core/index.ts'
import { clientAddressOf } from '../../platform/index.ts'
import type { Counts } from '../counters.ts'

/** The codes with which a handshake fails if the client does not use TLS. */
const plaintextErrorCodes: ReadonlySet<string> = new Set([
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
])

// Anyone can cause failed handshakes at any rate, which must not flood the log. So each period has a limited number of
// warnings, and none of them twice. All other failures are logged at the debug level.
const warningPeriodMs = 60_000
const warningsPerPeriodMax = 10

/** Whether a handshake has failed because the client does not use TLS. */
export function isFromPlaintextClient(error: Error): boolean {
  return plaintextErrorCodes.has(codeOf(error))
}

function codeOf(error: Error): string {
  return 'code' in error ? String(error.code) : ''
}

/** Reports a server's failed TLS handshakes to its counters and its log. */
export class HandshakeFailures {
  private readonly counts: Counts
  private readonly log: Logger
  private readonly warningsInPeriod = new Set<string>()
  private periodEnd = Number.NEGATIVE_INFINITY

  constructor(counts: Counts, log: Logger) {
    this.counts = counts
    this.log = log
  }

  /** Counts and logs a failed handshake. */
  report(error: Error, socket: TLSSocket): void {
    this.counts.handshakesFailed++

    // `authorizationError` is a string with the reason if the client's certificate was rejected.
    const certificateError: unknown = socket.authorizationError
    const message = `refused a client: ${handshakeFailure(error, certificateError)}`
    const fields = { client: clientAddressOf(socket), failures: this.counts.handshakesFailed }
    const isPlaintext = isFromPlaintextClient(error)

    // A client that just disconnects deserves no warning, because that is what a load balancer's health check does.
    const hasHungUp = codeOf(error) === 'ECONNRESET' && typeof certificateError !== 'string'
    const warningKey = isPlaintext ? 'plaintext' : `${fields.client} ${message}`
    const isWarning = !hasHungUp && this.takeWarningSlot(warningKey)
    if (!isWarning) {
      this.log.debug(message, fields)
    } else if (isPlaintext) {
      this.log.warn('refused a plaintext connection on a TLS port: the client has to use https://', fields)
    } else {
      this.log.warn(message, fields)
    }
  }

  /** Returns whether this warning may still be logged in the current period, and if so, counts it as logged. */
  private takeWarningSlot(warning: string): boolean {
    const now = performance.now()
    if (now >= this.periodEnd) {
      this.periodEnd = now + warningPeriodMs
      this.warningsInPeriod.clear()
    }

    if (this.warningsInPeriod.has(warning) || this.warningsInPeriod.size >= warningsPerPeriodMax) return false
    this.warningsInPeriod.add(warning)
    return true
  }
}
