import { tokensOf } from '../../statements/sql-tokens.ts'
import type { StatementParts } from './statement-parts.ts'

/**
 * The result of `fts5_locale()` begins with random bytes of the connection, which only an FTS5 table removes. Returns
 * the reason to refuse a statement that may store it anywhere else.
 */
export function refusalOfLocale(
  sql: string,
  parts: StatementParts,
  isShadow: (table: string) => boolean,
): string | undefined {
  const destinations = parts.callersOf('fts5_locale').flatMap((part) => parts.destinationsOf(part))

  // No other module has a shadow table with this suffix.
  const goesOnlyToFts5 = destinations.every((table) => isShadow(`${table}_config`))
  if (goesOnlyToFts5 && !hasLocaleInDefault(sql)) return undefined

  return (
    'the result of fts5_locale() differs between members, so only a query or a write to an FTS5 table may use it: ' +
    'store the locale and the text in separate columns'
  )
}

/** The authorizer does not report the functions in a column's default. */
function hasLocaleInDefault(sql: string): boolean {
  return /fts5_locale/i.test(sql) && / DEFAULT \( .*FTS5_LOCALE \(/s.test(tokensOf(sql).join(' '))
}
