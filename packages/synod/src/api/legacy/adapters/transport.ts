// The method `requireHandshake` of `Transport` was released under the name `estrange`. The package exports this
// subclass in place of the current class, so that programs that call `estrange` keep working.

import type { NodeId } from '../../../core/index.ts'
import * as current from '../../../runtime/transport/transport.ts'

export class Transport extends current.Transport {
  /** @deprecated Use `requireHandshake`. */
  estrange(peer: NodeId): void {
    this.requireHandshake(peer)
  }
}
