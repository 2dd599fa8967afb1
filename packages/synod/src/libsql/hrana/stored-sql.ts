import { cachedLengthMax } from '../pages/sql/statement-cache.ts'
import { LibsqlError } from '../client/errors.ts'
import { splitScript } from '../client/script.ts'
import type { Quota } from './quota.ts'

/** The texts that one stream has stored, so that its later requests can name them by a number. */
export class StoredSql {
  /** Whether it has ever had a text that can end a transaction. */
  mayEndTransaction = false
  private readonly texts = new Map<number, string>()
  private readonly quota: Quota

  constructor(quota: Quota) {
    this.quota = quota
  }

  get isEmpty(): boolean {
    return this.texts.size === 0
  }

  get(id: number): string | undefined {
    return this.texts.get(id)
  }

  /** Throws a `LibsqlError`. */
  add(id: number, sql: string): void {
    const { texts, quota } = this
    const { limits } = quota
    if (texts.has(id)) throw new LibsqlError(`a text is already stored under the number ${id}`, 'SQL_STORE_EXISTS')

    if (texts.size >= limits.storedTexts)
      throw tooMany(`a connection may store ${limits.storedTexts} texts: close those that it no longer needs`)
    // A longer text would be parsed again at each use.
    if (sql.length > cachedLengthMax)
      throw tooMany(`a stored text may have ${cachedLengthMax} characters: send it as \`sql\``)
    if (quota.storedSqlLength + sql.length > limits.storedSqlLength)
      throw tooMany("this member's connections have stored too much SQL: pass large values as arguments")

    texts.set(id, sql)
    quota.storedSqlLength += sql.length
    this.mayEndTransaction ||= mayEndTransaction(sql)
  }

  delete(id: number): void {
    this.quota.storedSqlLength -= this.texts.get(id)?.length ?? 0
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
