import type { Attack } from '../../../lab/pbft/attacks.ts'
import * as current from '../../../lab/pbft/simulated-pbft.ts'
import { distrustOf, type Distrust } from './engine.ts'
import type { Pbft } from './pbft.ts'
import { isInstance } from './instances.ts'

// The Byzantine PBFT replica for simulations, as the package exports it: the current class, with the `distrust` field
// of earlier releases.

export class LyingPbft extends current.LyingPbft {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, LyingPbft)
  }

  /** @deprecated Use the methods of `ByzantineEngine`. */
  readonly distrust: Distrust = distrustOf(this)

  constructor(env: Pbft['env'], options: Pbft['options'], started: (pbft: Pbft) => void, attack: Attack) {
    super(env, options, () => started(this), attack)
  }
}
