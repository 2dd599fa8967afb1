// The field `dependencies` of `Journal` was released under the name `holder`. The package exports this subclass in
// place of the current class, so that programs that read `journal.holder` keep working.

import * as current from '../../../journal/journal.ts'
import { isInstance } from './instances.ts'

export class Journal<Durable> extends current.Journal<Durable> {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof Journal` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Journal)
  }

  /** @deprecated Use `dependencies`. */
  get holder(): current.Journal<Durable>['dependencies'] {
    return this.dependencies
  }
}
