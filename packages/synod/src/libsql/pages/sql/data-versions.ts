/**
 * Answers `PRAGMA data_version`, whose value must change when another client has committed, and only then. SQLite's own
 * value belongs to one connection, so it also changes with commits on the client's other connections, and with checkpoints.
 *
 * @module
 */
import type { SqlSession } from '../../sql/session.ts'
import type { Statement } from './statement.ts'

/** Anything behind the pragma's name is left to SQLite, which checks the syntax. */
export function asksDataVersion({ pragma }: Statement): boolean {
  return pragma?.name === 'data_version' && pragma.value === undefined && (pragma.schema ?? 'main') === 'main'
}

export class DataVersions {
  /** For each session, its version minus the number of commits that the storage has applied. */
  private readonly offsets = new WeakMap<SqlSession, number>()

  /** `commits` is the number of visible commits, without the session's pending ones. */
  of(session: SqlSession, commits: number): bigint {
    const version = this.offsetOf(session) + commits
    session.highestDataVersion = Math.max(session.highestDataVersion, version)
    return BigInt(version)
  }

  /** Called when one of the session's commits is applied. */
  noteOwnCommit(session: SqlSession): void {
    this.offsets.set(session, this.offsetOf(session) - 1)
  }

  /** After a snapshot, a new storage counts from zero, and must not repeat a version of the old one. */
  private offsetOf(session: SqlSession): number {
    const offset = this.offsets.get(session) ?? session.highestDataVersion + 1
    this.offsets.set(session, offset)
    return offset
  }
}
