import type { Host } from '../core/index.ts'

/** The process on a simulated machine, with any protocol and state machine. */
export interface SimulatedNode extends Host {
  /**
   * Reads the disk and calls `done`, after which links may open. If the disk is unusable, it reports the reason through
   * its ports, and passes undefined to `done`. Any other value means success.
   */
  open(done: (opened: unknown) => void): void
  /** The disk's ID, once the disk has been read. */
  readonly diskId: string | undefined
  /** With `fastFailover`, the world reports closed connections through `Host.disconnected`. */
  readonly options: { readonly cluster: string; readonly fastFailover?: boolean }
  readonly codec: { readonly protocol: string }
}
