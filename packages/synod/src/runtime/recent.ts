/**
 * A cache of recently used entries. It keeps at least `size` of them, and at most twice as many.
 *
 * Entries are added to `newer`. When that is full, it becomes `older`, and the previous `older` is dropped. Reading an
 * entry from `older` copies it to `newer`, so it survives the next drop.
 */
export class Recent<Key, Value> {
  private readonly size: number
  private newer = new Map<Key, Value>()
  private older = new Map<Key, Value>()

  constructor(size: number) {
    this.size = size
  }

  get(key: Key): Value | undefined {
    const known = this.newer.get(key)
    if (known !== undefined) return known

    const old = this.older.get(key)
    if (old !== undefined) this.set(key, old)
    return old
  }

  set(key: Key, value: Value): void {
    if (this.newer.size >= this.size) {
      this.older = this.newer
      this.newer = new Map()
    }
    this.newer.set(key, value)
  }
}
