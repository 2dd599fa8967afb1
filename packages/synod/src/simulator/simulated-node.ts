import type { Host } from '../core/index.ts'

/**
 * The process on a simulated machine, with any protocol and state machine. `Host` has the handlers through which it
 * receives messages, alarms and connections.
 */
export interface SimulatedNode extends Host {
  /**
   * Reads the disk and calls `done`, after which links may open. If the disk is unusable, it reports the reason through
   * the `halt` function that it was created with, and passes undefined to `done`. Any other value means success.
   */
  open(done: (opened: unknown) => void): void
  /** @internal Reports the decisions that the current handler has made so far. Called before a crash interrupts it. */
  reportOutputs?(): void
  /** The disk's ID, once the disk has been read. */
  readonly diskId: string | undefined
  readonly options: {
    /** The cluster's name, which the process sends when it connects to a peer. */
    readonly cluster: string
    /** Whether the process is told of closed connections, through `Host.disconnected`. */
    readonly fastFailover?: boolean
  }
  /** The process also sends the name of its protocol when it connects. */
  readonly codec: { readonly protocol: string }
}
