/** A longer statement probably has its values in its text, and would only fill the cache's memory. */
export const cachedLengthMax = 100_000

/** What is known about a statement grows with its text, so a cache limits both their number and their total length. */
const entriesMax = 1000
const totalLengthMax = 2 ** 20

/** Keeps a value for each of the latest statements. */
export class StatementCache<Value> {
  private readonly entries = new Map<string, Value>()
  private totalLength = 0
  private readonly release: ((value: Value) => void) | undefined

  /** `release` is called for each value that leaves the cache. */
  constructor(release?: (value: Value) => void) {
    this.release = release
  }

  get(sql: string): Value | undefined {
    return this.entries.get(sql)
  }

  /** Adds a text that is not in the cache, and drops the oldest ones to make room. Returns the value. */
  add(sql: string, value: Value): Value {
    if (sql.length > cachedLengthMax) return value
    this.totalLength += sql.length

    for (const [oldest, dropped] of this.entries) {
      if (this.entries.size < entriesMax && this.totalLength <= totalLengthMax) break
      this.entries.delete(oldest)
      this.totalLength -= oldest.length
      this.release?.(dropped)
    }

    this.entries.set(sql, value)
    return value
  }

  clear(): void {
    for (const dropped of this.entries.values()) this.release?.(dropped)
    this.entries.clear()
    this.totalLength = 0
  }
}
