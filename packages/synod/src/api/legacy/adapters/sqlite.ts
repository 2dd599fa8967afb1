// When the SQLite types were released, a database had only `prepare`. `version` and `transaction` were added later. A
// test double that was written back then would no longer compile if they were required, so the package exports these
// types in place of the current ones.
//
// `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees them as
// present.

import type { WithLater } from '../../../core/index.ts'
import type { CommandContext, Synchronous } from '../../../machine/index.ts'
import type * as current from '../../../sqlite/index.ts'

export interface ReadonlyDatabase extends WithLater<current.ReadonlyDatabase, 'version'> {}

export interface Database extends WithLater<current.Database, 'version' | 'transaction'> {}

export interface SqliteOptions<
  Command,
  Result,
  Effect = never,
  OldResult = never,
  OldEffect = never,
> extends current.SqliteOptions<Command, Result, Effect, OldResult, OldEffect> {
  // The current `apply`, redeclared so that `db` has the `Database` type above.
  readonly apply: (db: Database, command: Command, context: CommandContext<Effect>) => Synchronous<Result>
}
