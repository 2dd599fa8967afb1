import type { NodeId } from '../../../core/index.ts'
import * as current from '../../../runtime/transport/transport.ts'

export class Transport extends current.Transport {
  /** @deprecated Use `requireHandshake`. */
  estrange(peer: NodeId): void {
    this.requireHandshake(peer)
  }
}
