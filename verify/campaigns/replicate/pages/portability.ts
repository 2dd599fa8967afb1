/**
 * A follower may let the leader run a write, but only if its effect does not depend on the member.
 *
 * @module
 */
import { isPortable } from '../../../../packages/synod/src/libsql/transactions/transaction-source.ts'
import { SqlSession } from '../../../../packages/synod/src/libsql/sql/session.ts'
import type { Host } from './host.ts'
import { contextOf } from './storage-driver.ts'

/** The theme `definitions` gives some of these tables a default or a trigger that uses the time zone. */
const writes = ['s0', 's1', 's2'].map((table) => `INSERT INTO ${table} (b) VALUES (0)`)

export function checkPortability({ member, trial, attempts, name, hasChangedBytes }: Host): void {
  // Plain SQLite has the schema of the log's end, and a member assesses a write by its newest commit.
  const hasSameSchema = attempts.length + member.pending.length === 0 && member.index === trial.log.entries.length
  if (trial.plan.theme !== 'definitions' || !hasSameSchema || !member.pages.canBeginChange || hasChangedBytes) return

  for (const sql of writes) {
    if (!trial.reference.usesTimeZone(sql)) continue

    const kind = member.storage.state.assess?.([{ sql, values: [] }], contextOf(new SqlSession(), true))
    const details = (): string => `${name} would forward ${sql}, which uses its time zone`
    trial.checks.demand(
      'a write that depends on its member stays there',
      kind !== undefined && !isPortable(kind),
      details,
    )
  }
}
