import { EventEmitter } from 'node:events'
import type { TunnelSocket } from '../../../../../packages/synod/src/libsql/hrana/forwarding.ts'

/** What the two ends of a tunnel share. */
export interface TunnelNetwork {
  choose(alternatives: number): number
  /** Waits while some bytes travel. Resolves with false if the connection breaks instead. */
  carry(): Promise<boolean>
  /** Receives the errors that a real process would not catch. */
  fail(error: unknown): void
}

/** Returns the two ends of a connection. Like TCP, it delivers bytes in their order, and in chunks of any size. */
export function connect(network: TunnelNetwork): [SimulatedSocket, SimulatedSocket] {
  const near = new SimulatedSocket(network, () => far)
  const far: SimulatedSocket = new SimulatedSocket(network, () => near)
  return [near, far]
}

export class SimulatedSocket extends EventEmitter implements TunnelSocket {
  destroyed = false
  private readonly network: TunnelNetwork
  private readonly peer: () => SimulatedSocket
  private unsent: Uint8Array = new Uint8Array(0)
  /** These are called once `unsent` is empty. */
  private readonly whenWritten: (() => void)[] = []
  private isSending = false

  constructor(network: TunnelNetwork, peer: () => SimulatedSocket) {
    super()
    this.network = network
    this.peer = peer
  }

  write(bytes: Uint8Array, written?: () => void): void {
    if (this.destroyed) return written && queueMicrotask(written)

    if (written !== undefined) this.whenWritten.push(written)
    this.unsent = Buffer.concat([this.unsent, bytes])
    this.startSending()
  }

  /** The bytes that were written still arrive, so a request can reach its owner after its sender has given up. */
  destroy(): void {
    if (this.destroyed) return
    this.destroyed = true

    queueMicrotask(() => this.emit('close'))
    this.startSending()
  }

  /** Ends the connection as a crash or a reset does. */
  reset(): void {
    this.unsent = new Uint8Array(0)
    this.destroy()
  }

  private startSending(): void {
    if (!this.isSending) this.send().catch((error: unknown) => this.network.fail(error))
  }

  private async send(): Promise<void> {
    const { network } = this
    this.isSending = true

    do {
      if (!(await network.carry())) this.reset()

      const length = network.choose(4) === 0 ? network.choose(this.unsent.length) : this.unsent.length
      const chunk = this.unsent.subarray(0, length)
      this.unsent = this.unsent.subarray(length)
      if (length > 0 && !this.peer().destroyed) this.peer().emit('data', chunk)
    } while (this.unsent.length > 0)

    this.isSending = false
    for (const written of this.whenWritten.splice(0)) written()
    if (this.destroyed) this.peer().reset()
  }
}
