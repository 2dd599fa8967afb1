import { crc32 } from 'node:zlib'
import type { Checksum, Clock, Disk, Halt, Links, Logger, Ports } from '../core/index.ts'
import type { GuardedHost } from './guarded-host.ts'

/** The parts of a member's ports. */
export interface NodePortsOptions {
  /** The member that uses the ports. */
  readonly host: GuardedHost
  readonly clock: Clock
  readonly disk: Disk
  readonly links: Links
  readonly log: Logger
}

/** The CRC-32 of `bytes[from, to)`, computed by Node.js. `seed` is the checksum of the preceding bytes, if any. */
export const nativeChecksum: Checksum = (bytes, seed, from = 0, to = bytes.length) =>
  crc32(bytes.subarray(from, to), seed)

/** A member's "ports" are all its access to the outside world: clock, disk, peers and log. These are for Node.js. */
export class NodePorts implements Ports {
  readonly clock: Clock
  readonly disk: Disk
  readonly links: Links
  readonly log: Logger
  readonly checksum: Checksum = nativeChecksum
  private readonly host: GuardedHost
  private isFlushScheduled = false

  constructor(options: NodePortsOptions) {
    this.host = options.host
    this.clock = options.clock
    this.disk = options.disk
    this.links = options.links
    this.log = options.log
  }

  /**
   * Asks for one call of the member's `flush` at the end of this turn of the event loop, so that the member can write
   * and send the results of many events together. A request made during `flush` is served in the next turn.
   */
  endOfTurn(): void {
    if (this.isFlushScheduled) return

    this.isFlushScheduled = true
    setImmediate(() => {
      this.isFlushScheduled = false
      this.host.flush()
    })
  }

  random(): number {
    return Math.random()
  }

  halt(reason: Halt): void {
    this.host.halt(reason)
  }
}
