import * as current from '../../../journal/journal.ts'
import { isInstance } from './instances.ts'

// The journal as the package exports it: the current class, with a field name of an earlier release.

export class Journal<Durable> extends current.Journal<Durable> {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Journal)
  }

  /** @deprecated Use `dependencies`. */
  get holder(): current.Journal<Durable>['dependencies'] {
    return this.dependencies
  }
}
