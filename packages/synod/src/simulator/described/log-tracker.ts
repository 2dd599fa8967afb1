import type { Term } from '../../core/index.ts'

// Compares the logs of a user's Raft implementation with their earlier contents, for `raftInvariants`.

/** An entry of a user's Raft log. It may have any other fields. */
export type Entry = { readonly term: Term }

/** How a log differs from its earlier contents. */
interface LogChange {
  /** The number of entries at the start that are the same. */
  readonly unchanged: number
  /** The old entry after those, or undefined if the log has only grown. */
  readonly removed: Entry | undefined
}

/** Remembers logs, so that a check visits only the entries that have changed. */
export class LogTracker {
  private readonly copies = new Map<string, Entry[]>()

  /** Stores the first `length` entries under `key`, and compares them with those that were stored there before. */
  update(key: string, log: readonly Entry[], length: number = log.length): LogChange {
    const copy = this.copies.get(key) ?? []
    this.copies.set(key, copy)

    const common = Math.min(length, copy.length)
    let unchanged = 0
    for (; unchanged < common; unchanged++) {
      const entry = log[unchanged]
      if (entry === copy[unchanged]) continue
      if (entry === undefined || !isSameData(entry, copy[unchanged])) break
      // After a restart, equal entries are new objects. Storing them lets the next comparison succeed by identity.
      copy[unchanged] = entry
    }

    const removed = copy[unchanged]
    copy.length = unchanged
    for (const entry of log.slice(unchanged, length)) copy.push(entry)
    return { unchanged, removed }
  }
}

/** Ignores the order of fields, and fields that are undefined, because a codec may change both. */
export function isSameData(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  return Object.keys({ ...a, ...b }).every((name) => isSameData(Reflect.get(a, name), Reflect.get(b, name)))
}
