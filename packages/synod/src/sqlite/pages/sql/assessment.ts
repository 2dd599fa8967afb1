import type { WriteKind } from '../../../replicate/transactions/transaction-source.ts'
import type { SqlContext, SqlStatement } from '../../interactive/contract.ts'
import { bytesOf } from '../../interactive/parameters.ts'
import type { SqlSession } from '../../interactive/session.ts'
import { mayCreateTemporaryObject } from '../../interactive/statement-kind.ts'
import type { Plans } from './plans.ts'
import { tryStatementOf, type Statement } from './statement.ts'
import type { Writers } from './writers.ts'

/** Short statements take some microseconds each, so a batch of more than this many is slow. */
const shortStatementsMax = 10_000
/** A text that is new must be parsed and prepared, which takes ten times as long as to run it. */
const shortTextsMax = 1000
const portableBytesMax = 2 ** 18

/** Says where a transaction with these statements should run. */
export function assessWrite(
  given: readonly SqlStatement[],
  { session, hasForeignKeys }: SqlContext,
  { plans, writers }: { readonly plans: Plans; readonly writers: Writers },
): WriteKind {
  if (session.temporaryObjects.length > 0) return writers.isTiedToThread(session) ? 'slow' : 'short'

  // On a thread, a temporary object would make all of the client's later statements run there.
  if (given.some(({ sql }) => mayCreateTemporaryObject(sql))) return 'short'
  if (given.length > shortStatementsMax) return 'slow'
  if (given.length > shortTextsMax && new Set(given.map(({ sql }) => sql)).size > shortTextsMax) return 'slow'

  const isPortable = (statement: Statement): boolean => {
    if (statement.kind !== 'write' && statement.kind !== 'query') return false

    const { functions } = plans.of(statement, hasForeignKeys)
    if (functions === undefined || plans.usesTimeZone(statement, hasForeignKeys)) return false
    if (plans.usesExtension(statement, hasForeignKeys)) return false

    // Giving these counters to another member's connection may take as long as the changes that they count.
    return !functions.has('changes') && !functions.has('total_changes')
  }

  let bytes = 0
  let kind: WriteKind = isSessionPortable(session) ? 'portable' : 'short'
  for (const { sql, values } of given) {
    const statement = tryStatementOf(sql)
    if (statement === undefined) return 'short'

    // The later statements would have other plans.
    const changesPlans = statement.kind === 'schema' && given.length > 1
    if (changesPlans || !plans.of(statement, hasForeignKeys).isShort) return 'slow'

    bytes += sql.length + bytesOf(Object.values(values))
    if (bytes > portableBytesMax || !isPortable(statement)) kind = 'short'
  }
  return kind
}

function isSessionPortable({ isReadOnly, lostObjects, state: { settings } }: SqlSession): boolean {
  if (isReadOnly) return false

  // The first of these settings ends with a transaction, and the second makes a write change the schema.
  return lostObjects.length === 0 && !settings.has('defer_foreign_keys') && !settings.has('writable_schema')
}
