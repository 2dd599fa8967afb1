// The SQLite types as the package exports them. In their first release, a database had only the member `prepare`, and
// users wrote test doubles with just that. The current types also require `version` and `transaction`, so those test
// doubles would no longer compile. The types here make the two newer members optional for them.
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
