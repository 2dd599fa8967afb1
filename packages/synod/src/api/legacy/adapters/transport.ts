import type { NodeId } from '../../../core/index.ts'
import * as current from '../../../runtime/transport/transport.ts'

// The transport as the package exports it: the current class, with a method name of an earlier release.

export class Transport extends current.Transport {
  /** @deprecated Use `requireHandshake`. */
  estrange(peer: NodeId): void {
    this.requireHandshake(peer)
  }
}
