/** A longer statement probably has its values in its text, and would only fill the cache's memory. */
export const cachedLengthMax = 100_000

/** A cache limits both the number of its statements and their total size, which is measured in characters of text. */
const entriesMax = 1000
const totalSizeMax = 2 ** 20

interface CacheOptions<Value> {
  /** For values that may be large although their text is short. */
  readonly extraSizeOf?: (value: Value) => number
  /** Called for each value that leaves the cache. */
  readonly release?: (value: Value) => void
}

/** Keeps a value for each of the latest statements. */
export class StatementCache<Value> {
  private readonly entries = new Map<string, Value>()
  private readonly options: CacheOptions<Value>
  private totalSize = 0

  constructor(options: CacheOptions<Value> = {}) {
    this.options = options
  }

  get(sql: string): Value | undefined {
    return this.entries.get(sql)
  }

  /** Adds a text that is not in the cache, and drops the oldest ones to make room. Returns the value. */
  add(sql: string, value: Value): Value {
    if (sql.length > cachedLengthMax) return value
    this.totalSize += this.sizeOf(sql, value)

    for (const [oldest, dropped] of this.entries) {
      if (this.entries.size < entriesMax && this.totalSize <= totalSizeMax) break
      this.entries.delete(oldest)
      this.totalSize -= this.sizeOf(oldest, dropped)
      this.options.release?.(dropped)
    }

    this.entries.set(sql, value)
    return value
  }

  private sizeOf(sql: string, value: Value): number {
    return sql.length + (this.options.extraSizeOf?.(value) ?? 0)
  }

  clear(): void {
    for (const dropped of this.entries.values()) this.options.release?.(dropped)
    this.entries.clear()
    this.totalSize = 0
  }
}
