import type { Socket } from 'node:net'
import type { Counts } from '../counters.ts'
import type { LimitName } from '../limit-names.ts'
import type { ConnectionQuota } from './server-api.ts'

/** Limits a server's open connections, in total and for each client address. */
export class ConnectionLimiter {
  /** The limit on the total, with its count. Several servers may share it. */
  private readonly quota: ConnectionQuota
  private readonly perAddressMax: number
  private readonly counts: Counts
  private readonly connectionsByAddress = new Map<string, number>()

  constructor(quota: ConnectionQuota, perAddressMax: number, counts: Counts) {
    this.quota = quota
    this.perAddressMax = perAddressMax
    this.counts = counts
  }

  /**
   * Counts a new connection until it closes. If it would exceed a limit, it is not counted, and that limit is returned.
   */
  admit(socket: Socket): LimitName | undefined {
    const address = socket.remoteAddress ?? 'unknown'
    const connectionsFromAddress = (this.connectionsByAddress.get(address) ?? 0) + 1
    if (this.quota.open >= this.quota.max) return 'connections'
    if (connectionsFromAddress > this.perAddressMax) return 'connections_per_address'

    this.counts.connectionsAccepted++
    this.counts.connectionsOpen++
    this.quota.open++
    this.connectionsByAddress.set(address, connectionsFromAddress)

    socket.once('close', () => {
      this.counts.connectionsOpen--
      this.quota.open--
      const remaining = (this.connectionsByAddress.get(address) ?? 1) - 1
      if (remaining === 0) this.connectionsByAddress.delete(address)
      else this.connectionsByAddress.set(address, remaining)
    })
    return undefined
  }
}
