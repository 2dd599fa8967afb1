import type { WithLater } from '../../../core/index.ts'
import type { CommandContext, Synchronous } from '../../../machine/index.ts'
import type * as current from '../../../sqlite/index.ts'

// The SQLite types as the package exports them. The later members are optional here, because a test double that was
// written for an earlier release has only `prepare`.

export interface ReadonlyDatabase extends WithLater<current.ReadonlyDatabase, 'version'> {}

export interface Database extends WithLater<current.Database, 'version' | 'transaction'> {}

export interface SqliteOptions<
  Command,
  Result,
  Effect = never,
  OldResult = never,
  OldEffect = never,
> extends current.SqliteOptions<Command, Result, Effect, OldResult, OldEffect> {
  readonly apply: (db: Database, command: Command, context: CommandContext<Effect>) => Synchronous<Result>
}
