// In earlier releases, `Pbft` had a field `distrust`, an object with the methods that only a Byzantine engine has.
// Those methods are now on the engine itself. The package exports this subclass in place of the current class, so that
// programs that use `distrust` keep working.

import * as current from '../../../protocols/pbft/pbft.ts'
import { distrustOf } from './current-engine.ts'
import type { Distrust } from './engine.ts'
import { isInstance } from './instances.ts'

export class Pbft extends current.Pbft {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof Pbft` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Pbft)
  }

  /** @deprecated Use the methods of `ByzantineEngine`. */
  readonly distrust: Distrust = distrustOf(this)
}
