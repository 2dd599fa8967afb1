import * as current from '../../../journal/journal.ts'

export class Journal<Durable> extends current.Journal<Durable> {
  /** @deprecated Use `dependencies`. */
  get holder(): current.Journal<Durable>['dependencies'] {
    return this.dependencies
  }
}
