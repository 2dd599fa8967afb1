// `LyingPbft` is a PBFT replica that misbehaves on purpose, for simulations. In earlier releases it had a field
// `distrust`, an object with the methods that only a Byzantine engine has. Those methods are now on the engine itself.
// The package exports this subclass in place of the current class, so that programs that use `distrust` keep working.

import type { Attack } from '../../../lab/pbft/attacks.ts'
import * as current from '../../../lab/pbft/simulated-pbft.ts'
import { distrustOf } from './current-engine.ts'
import type { Distrust } from './engine.ts'
import type { Pbft } from './pbft.ts'
import { isInstance } from './instances.ts'

export class LyingPbft extends current.LyingPbft {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof LyingPbft` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, LyingPbft)
  }

  /** @deprecated Use the methods of `ByzantineEngine`. */
  readonly distrust: Distrust = distrustOf(this)

  constructor(env: Pbft['env'], options: Pbft['options'], started: (pbft: Pbft) => void, attack: Attack) {
    // The caller's `started` expects the exported type `Pbft`, which has `distrust`. The base class would pass the
    // replica with its internal type, so the callback is given `this` instead.
    super(env, options, () => started(this), attack)
  }
}
