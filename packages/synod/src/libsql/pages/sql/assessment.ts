import { writeKindOf, type WriteKind } from '../../transactions/transaction-source.ts'
import type { SqlContext, SqlStatement } from '../../sql/contract.ts'
import { bytesOf } from '../../sql/parameters.ts'
import type { SqlSession } from '../../sql/session.ts'
import { mayCreateTemporaryObject } from '../../../sqlite/statements/statement-kind.ts'
import { isTooLong, type Plans } from './plans.ts'
import { tryStatementOf, type Statement } from './statement.ts'
import type { Writers } from './writers.ts'

/** Short statements take some microseconds each, so a batch of more than this many is slow. */
const shortStatementsMax = 10_000
/** A text that is new must be parsed and prepared, which takes ten times as long as to run it. */
const shortTextsMax = 1000
/** Nor may the batch have more tokens than this if each repetition of a text counts. */
const shortTokensMax = 500_000
const portableBytesMax = 2 ** 18

/** Whether there is so much SQL that it belongs on a thread, whatever its plans. This parses only a bounded part. */
export function isTooLongToPlan(given: readonly Pick<SqlStatement, 'sql'>[]): boolean {
  // The plan of a single statement says this too.
  if (given.length === 1) return false
  if (given.length > shortStatementsMax) return true

  const texts = new Set<string>()
  const distinct = { length: 0, tokenCount: 0 }
  let allTokens = 0

  for (const { sql } of given) {
    const tokenCount = tryStatementOf(sql)?.tokenCount ?? 0
    allTokens += tokenCount

    if (!texts.has(sql)) {
      texts.add(sql)
      distinct.length += sql.length
      distinct.tokenCount += tokenCount
    }

    const hasMuchNewText = texts.size > shortTextsMax || isTooLong(distinct.length, distinct.tokenCount)
    if (hasMuchNewText || allTokens > shortTokensMax) return true
  }
  return false
}

/** Says where a transaction with these statements should run. */
export function assessWrite(
  given: readonly SqlStatement[],
  { session, hasForeignKeys }: SqlContext,
  { plans, writers }: { readonly plans: Plans; readonly writers: Writers },
): WriteKind {
  if (session.temporaryObjects.length > 0) return writers.isTiedToThread(session) ? 'slow' : 'short'

  // On a thread, a temporary object would make all of the client's later statements run there.
  if (given.some(({ sql }) => mayCreateTemporaryObject(sql))) return 'short'
  if (isTooLongToPlan(given)) return 'slow'

  const isPortable = (statement: Statement): boolean => {
    if (statement.kind !== 'write' && statement.kind !== 'query') return false

    const { functions } = plans.of(statement, hasForeignKeys)
    if (functions === undefined || plans.usesTimeZone(statement, hasForeignKeys)) return false
    if (plans.usesExtension(statement, hasForeignKeys)) return false

    // Giving these counters to another member's connection may take as long as the changes that they count.
    return !functions.has('changes') && !functions.has('total_changes')
  }

  let bytes = 0
  const traits = { isSlow: false, isPortable: isSessionPortable(session) }

  for (const { sql, values } of given) {
    const statement = tryStatementOf(sql)
    if (statement === undefined) return traits.isSlow ? 'slow' : 'short'

    // The later statements would have other plans.
    if (statement.kind === 'schema' && given.length > 1) return 'slow'

    bytes += sql.length + bytesOf(Object.values(values))
    traits.isSlow ||= !plans.of(statement, hasForeignKeys).isShort
    traits.isPortable &&= bytes <= portableBytesMax && isPortable(statement)

    // Without a thread, another member's slow write would block the leader.
    if (traits.isSlow && !(traits.isPortable && writers.canUseThread)) return 'slow'
  }
  return writeKindOf(traits)
}

function isSessionPortable({ isReadOnly, lostObjects, state: { settings } }: SqlSession): boolean {
  if (isReadOnly) return false

  // The first of these settings ends with a transaction, and the second makes a write change the schema.
  return lostObjects.length === 0 && !settings.has('defer_foreign_keys') && !settings.has('writable_schema')
}
