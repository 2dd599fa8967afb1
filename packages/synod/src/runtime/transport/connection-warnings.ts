import type { Logger, NodeId } from '../../core/index.ts'

/** At most this many different warnings are logged in one period. The rest are only counted. */
const warningsMax = 10

/**
 * Rate-limits warnings about refused connections. A refused peer retries forever, and any process can connect, so
 * each warning is logged once per period and the total is limited.
 */
export class ConnectionWarnings {
  private readonly log: Logger
  private readonly role: string
  private readonly logged = new Set<string>()
  private suppressed = 0

  /** A member has one address for its peers and one for its clients. `role` says which one these warnings are about. */
  constructor(log: Logger, role: 'peer' | 'client' = 'peer') {
    this.role = role
    this.log = log
  }

  warn(message: string, fields: { readonly from: NodeId | undefined; readonly address?: string | undefined }): void {
    // Two warnings count as the same if they have the same text and concern the same peer.
    const warning = `${fields.from} ${message}`
    if (this.logged.has(warning) || this.logged.size >= warningsMax) {
      this.suppressed++
      return
    }

    this.logged.add(warning)
    this.log.warn(message, fields)
  }

  /** Reports how many warnings were suppressed, and begins a new period. The listener's timer calls this. */
  beginPeriod(): void {
    if (this.suppressed > 0)
      this.log.warn(`suppressed ${this.suppressed} more warnings about connections to the ${this.role} address`)
    this.logged.clear()
    this.suppressed = 0
  }
}
