import {
  check,
  type Change,
  type Guard,
  type Operation,
  type Outcome,
  type Request,
  type Revision,
  type Version,
} from './history.ts'

// Builds small histories for the tests of the checker in history.ts.

/**
 * A correct store that records its clients' operations. `put`, `remove` and `read` keep the store and the record
 * consistent. `apply` changes only the store and `record` only the record, so a test can make the two disagree.
 */
export class Recorder {
  readonly operations: Operation[] = []
  readonly history: Revision[] = []
  readonly state = new Map<string, Version>()
  revision = 1
  clock = 0

  /** Applies the changes as one revision. */
  apply(changes: readonly Change[]): void {
    const revision = this.revision + 1
    const puts: Version[] = []
    const deleted: string[] = []
    for (const { key, value } of changes) {
      const before = this.state.get(key)
      if (value === undefined) {
        if (before !== undefined) deleted.push(key)
        this.state.delete(key)
      } else {
        const version = (before?.version ?? 0) + 1
        const put = { key, value, createRevision: before?.createRevision ?? revision, modRevision: revision, version }
        puts.push(put)
        this.state.set(key, put)
      }
    }
    if (puts.length + deleted.length === 0) return
    this.history.push({ revision, puts, deleted })
    this.revision = revision
  }

  /** Records an operation with any outcome, without applying it. By default, it begins after all earlier ones end. */
  record(request: Request, outcome: Outcome, { invoked = this.clock++ }: { invoked?: number } = {}): void {
    this.operations.push({ client: 1, request, invoked, completed: this.clock++, outcome })
  }

  put(key: string, value: string, guard?: Guard): void {
    const invoked = this.clock++
    const changes = [{ key, value }]
    this.apply(changes)
    this.record(write(changes, guard), changedAt(this.revision), { invoked })
  }

  remove(key: string): void {
    const invoked = this.clock++
    const existed = this.state.has(key)
    this.apply([{ key, value: undefined }])
    const outcome = existed ? changedAt(this.revision) : unchangedAt(this.revision)
    this.record({ type: 'delete', key }, outcome, { invoked })
  }

  read(...keys: string[]): void {
    const invoked = this.clock++
    const found = keys.flatMap((key) => this.state.get(key) ?? [])
    this.record({ type: 'read', keys, serializable: false }, unchangedAt(this.revision, found), { invoked })
  }

  /** The names of the violated rules. */
  rules(): string[] {
    return check(this.operations, this.history).map(({ rule }) => rule)
  }
}

export function write(changes: readonly Change[], guard?: Guard): Request {
  return guard === undefined ? { type: 'write', changes } : { type: 'write', changes, guard }
}

/** The response to a request that created `revision`. */
export function changedAt(revision: number): Outcome {
  return { type: 'ok', revision, changed: true, found: [] }
}

/** The response to a request that changed nothing, and saw the keys `found` at `revision`. */
export function unchangedAt(revision: number, found: readonly Version[] = []): Outcome {
  return { type: 'ok', revision, changed: false, found }
}

/** The request may or may not have been applied. */
export const unknown: Outcome = { type: 'unknown', reason: 'timeout' }
/** The request was certainly not applied. */
export const rejected: Outcome = { type: 'rejected', reason: 'no leader' }

/** The key a, as `twoPuts` writes it. */
export const aAtRevision2: Version = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1 }

/** a = 1 at revision 2, b = 2 at revision 3. */
export function twoPuts(): Recorder {
  const run = new Recorder()
  run.put('a', '1')
  run.put('b', '2')
  return run
}
