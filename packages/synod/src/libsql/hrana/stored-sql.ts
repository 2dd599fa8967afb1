import { cachedLengthMax } from '../../sqlite/pages/sql/statement-cache.ts'
import { LibsqlError } from '../client/errors.ts'
import { splitScript } from '../client/script.ts'
import type { Limits } from './limits.ts'

/** Counts the stored SQL of all of a member's streams. */
export interface StoredTotal {
  length: number
}

/** The texts that one stream has stored, so that its later requests can name them by a number. */
export class StoredSql {
  /** Whether it has ever had a text that can end a transaction. */
  mayEndTransaction = false
  private readonly texts = new Map<number, string>()
  private readonly total: StoredTotal
  private readonly limits: Limits

  constructor(total: StoredTotal, limits: Limits) {
    this.total = total
    this.limits = limits
  }

  get isEmpty(): boolean {
    return this.texts.size === 0
  }

  get(id: number): string | undefined {
    return this.texts.get(id)
  }

  /** Throws a `LibsqlError`. */
  add(id: number, sql: string): void {
    const { texts, total, limits } = this
    if (texts.has(id)) throw new LibsqlError(`a text is already stored under the number ${id}`, 'SQL_STORE_EXISTS')

    if (texts.size >= limits.storedTexts)
      throw tooMany(`a connection may store ${limits.storedTexts} texts: close those that it no longer needs`)
    // A longer text would be parsed again at each use.
    if (sql.length > cachedLengthMax)
      throw tooMany(`a stored text may have ${cachedLengthMax} characters: send it as \`sql\``)
    if (total.length + sql.length > limits.storedSqlLength)
      throw tooMany("this member's connections have stored too much SQL: pass large values as arguments")

    texts.set(id, sql)
    total.length += sql.length
    this.mayEndTransaction ||= mayEndTransaction(sql)
  }

  delete(id: number): void {
    this.total.length -= this.texts.get(id)?.length ?? 0
    this.texts.delete(id)
  }

  clear(): void {
    for (const id of this.texts.keys()) this.delete(id)
  }
}

function mayEndTransaction(sql: string): boolean {
  // Most texts need not be split to see that.
  if (!/commit|end|rollback|release/i.test(sql)) return false

  const endings = new Set<string | undefined>(['commit', 'rollback', 'release'])
  return splitScript(sql).some(({ control }) => endings.has(control?.type))
}

function tooMany(message: string): LibsqlError {
  return new LibsqlError(message, 'SQL_STORE_TOO_MANY')
}
