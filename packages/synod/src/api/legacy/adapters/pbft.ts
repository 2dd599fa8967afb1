import * as current from '../../../protocols/pbft/pbft.ts'
import { distrustOf, type Distrust } from './engine.ts'
import { isInstance } from './instances.ts'

// PBFT as the package exports it: the current engine, with the `distrust` field of earlier releases.

export class Pbft extends current.Pbft {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Pbft)
  }

  /** @deprecated Use the methods of `ByzantineEngine`. */
  readonly distrust: Distrust = distrustOf(this)
}
