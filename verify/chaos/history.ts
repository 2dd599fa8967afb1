/**
 * Checks the responses that clients received against the store's final history, which is read back revision by
 * revision. Every response includes a revision, and revisions are totally ordered, so the check needs no search.
 *
 * This checker deliberately shares no code with `synod/history`, so that a bug in one of them cannot hide a failure
 * from both the chaos runs and the simulations.
 */

/** A key's state at some revision. */
export interface Version {
  readonly key: string
  readonly value: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

/**
 * A change to one key, which is a deletion if there is no value. Values are unique in a run, so each identifies its
 * write.
 */
export interface Change {
  readonly key: string
  readonly value: string | undefined
}

/** A client's request. */
export type Request =
  /**
   * Applies all changes in one revision. At least one is a put. A guard makes the write conditional on a key's mod
   * revision.
   */
  | { readonly type: 'write'; readonly changes: readonly Change[]; readonly guard?: Guard }
  /** Makes a revision only if the key exists. The history does not show which request made it. */
  | { readonly type: 'delete'; readonly key: string }
  /** Reads at the past revision `at`, or by default at the current revision. */
  | { readonly type: 'read'; readonly keys: readonly string[]; readonly serializable: boolean; readonly at?: number }
  /** Creates the empty key `name/lease`, and waits until it is the oldest. The key is deleted with its lease. */
  | { readonly type: 'lock'; readonly name: string; readonly lease: string }

export interface Guard {
  readonly key: string
  readonly modRevision: number
}

/** The outcome of a request, as its client saw it. */
export type Outcome =
  /** `changed` is whether the request created `revision`, and `found` has the keys in the response. */
  | { readonly type: 'ok'; readonly revision: number; readonly changed: boolean; readonly found: readonly Version[] }
  /** Certainly not applied. */
  | { readonly type: 'rejected'; readonly reason: string }
  /** May have been applied, or may still be. */
  | { readonly type: 'unknown'; readonly reason: string }

/** One call of one client. `invoked` and `completed` are positions in the order of all requests and responses. */
export interface Operation {
  readonly client: number
  readonly request: Request
  readonly invoked: number
  readonly completed: number
  readonly outcome: Outcome
}

/** One revision of the final history, as it was read back. */
export interface Revision {
  readonly revision: number
  readonly puts: readonly Version[]
  readonly deleted: readonly string[]
}

/** A broken rule, with the operations that show it. */
export interface Violation {
  readonly rule: string
  readonly message: string
  readonly operations: readonly Operation[]
}

/** Client processes take this lock. Its keys come and go without a recorded operation. */
export const clientLock = 'chaos/client-lock'

/** The revision of an empty store. */
const emptyRevision = 1

/** All violations of one run. `history` is the final one, from the first change on. */
export function check(operations: readonly Operation[], history: readonly Revision[]): Violation[] {
  const writers = new Map<string, Operation>()
  for (const operation of operations) {
    if (operation.request.type !== 'write') continue
    for (const { value } of operation.request.changes) if (value !== undefined) writers.set(value, operation)
  }

  const timeline = new Timeline(history, writers)
  const checker = new Checker(timeline)
  checker.computeFloors(operations)
  for (const operation of operations) checker.operation(operation)
  checker.attributeDeletions()

  checker.reportUnexplained(
    new Set(operations.flatMap(({ request }) => (request.type === 'lock' ? [lockKey(request)] : []))),
  )
  return [...timeline.violations, ...checker.violations]
}

/**
 * The final history, indexed by revision, value and key. Also checks that it is consistent: each change of a key raises
 * its version by one, and a key that is created again starts at version 1.
 */
class Timeline {
  readonly violations: Violation[] = []
  readonly revisions = new Map<number, Revision>()
  /** The revision at which each value was written. */
  readonly writtenAt = new Map<string, number>()
  readonly last: number
  private readonly keys = new Map<string, (Version | { modRevision: number; value: undefined })[]>()
  private readonly writers: ReadonlyMap<string, Operation>

  constructor(history: readonly Revision[], writers: ReadonlyMap<string, Operation>) {
    this.writers = writers

    let expected = emptyRevision
    for (const revision of history) {
      expected++
      if (revision.revision !== expected)
        this.reportInconsistency(`revision ${expected} is missing: ${revision.revision} follows`)
      expected = revision.revision
      this.revisions.set(revision.revision, revision)
      if (revision.puts.length + revision.deleted.length === 0)
        this.reportInconsistency(`revision ${expected} changed nothing`)
      for (const put of revision.puts) this.put(put, revision.revision)
      for (const key of revision.deleted) this.remove(key, revision.revision)
    }

    this.last = expected
  }

  /** Returns the key's state at `revision`, or undefined if it did not exist. */
  at(key: string, revision: number): Version | undefined {
    const versions = this.keys.get(key) ?? []

    // Binary search for the first version after `revision`.
    let low = 0
    let high = versions.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((versions[middle]?.modRevision ?? 0) <= revision) low = middle + 1
      else high = middle
    }

    const found = versions[low - 1]
    return found?.value === undefined ? undefined : found
  }

  private put(put: Version, revision: number): void {
    const before = this.at(put.key, revision)
    const expected = {
      createRevision: before?.createRevision ?? revision,
      modRevision: revision,
      version: (before?.version ?? 0) + 1,
    }
    for (const field of ['createRevision', 'modRevision', 'version'] as const) {
      if (put[field] === expected[field]) continue
      this.reportInconsistency(
        `at revision ${revision} ${put.key} has ${field} ${put[field]} instead of ${expected[field]}`,
      )
    }

    const earlier = this.writtenAt.get(put.value)
    if (earlier !== undefined) {
      const writer = this.writers.get(put.value)
      this.violations.push({
        rule: 'a write is applied at most once',
        message: `the value ${put.value} was written at revision ${earlier} and again at ${revision}`,
        operations: writer === undefined ? [] : [writer],
      })
    }

    if (put.value !== '') this.writtenAt.set(put.value, revision)
    this.append(put.key, put)
  }

  private remove(key: string, revision: number): void {
    if (this.at(key, revision) === undefined) {
      this.reportInconsistency(`revision ${revision} deleted ${key}, which was not there`)
    }
    this.append(key, { modRevision: revision, value: undefined })
  }

  private append(key: string, version: Version | { modRevision: number; value: undefined }): void {
    const versions = this.keys.get(key)
    if (versions === undefined) this.keys.set(key, [version])
    else versions.push(version)
  }

  private reportInconsistency(message: string): void {
    this.violations.push({ rule: 'the history is consistent', message, operations: [] })
  }
}

/**
 * Compares each operation with the timeline. An operation's floor is the highest revision that any client had seen when
 * the operation began: a write must come after it, and a linearizable read must not come before it.
 */
class Checker {
  readonly violations: Violation[] = []
  private readonly timeline: Timeline
  /** For each operation, the highest revision in any response before the operation was invoked. */
  private readonly floors = new Map<Operation, number>()
  /** The operation that made each revision: an acknowledged one, or an unacknowledged one whose value is there. */
  private readonly owners = new Map<number, Operation>()
  private readonly unknownDeletes: Operation[] = []

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  /** Computes `floors`. An operation must be ordered after all that completed before it was invoked. */
  computeFloors(operations: readonly Operation[]): void {
    const byCompletion = operations
      .filter(({ outcome }) => outcome.type === 'ok')
      .toSorted((a, b) => a.completed - b.completed)

    let acknowledged = 0
    let next = 0
    for (const operation of operations.toSorted((a, b) => a.invoked - b.invoked)) {
      for (
        let other = byCompletion[next];
        other !== undefined && other.completed < operation.invoked;
        other = byCompletion[next]
      ) {
        if (other.outcome.type === 'ok') acknowledged = Math.max(acknowledged, other.outcome.revision)
        next++
      }
      this.floors.set(operation, acknowledged)
    }
  }

  operation(operation: Operation): void {
    const { request, outcome } = operation
    if (outcome.type === 'ok') {
      if (outcome.revision > this.timeline.last) {
        this.violated(
          'an acknowledged revision is never lost',
          `revision ${outcome.revision} was acknowledged, and the history ends at ${this.timeline.last}`,
          operation,
        )
      } else if (outcome.changed) this.checkAcknowledgedWrite(operation, outcome.revision)
      else this.checkAcknowledgedRead(operation, outcome.revision, outcome.found)
    } else if (request.type === 'write') {
      this.checkUnacknowledgedWrite(operation, request.changes, request.guard)
    } else if (request.type === 'delete' && outcome.type === 'unknown') {
      this.unknownDeletes.push(operation)
    }
  }

  /**
   * Attributes each unexplained deletion to a delete of the same key that has an unknown outcome, and was invoked
   * before any client saw that revision.
   */
  attributeDeletions(): void {
    const floor = (operation: Operation): number => this.floors.get(operation) ?? 0
    const candidates = this.unknownDeletes.toSorted((a, b) => floor(a) - floor(b))
    const waiting = new Map<string, Operation[]>()
    let next = 0
    for (const { revision, puts, deleted } of this.timeline.revisions.values()) {
      for (
        let candidate = candidates[next];
        candidate !== undefined && floor(candidate) < revision;
        candidate = candidates[++next]
      ) {
        if (candidate.request.type === 'delete')
          waiting.set(candidate.request.key, [...(waiting.get(candidate.request.key) ?? []), candidate])
      }

      const [key] = deleted
      if (this.owners.has(revision) || puts.length > 0 || deleted.length !== 1 || key === undefined) continue
      const operation = waiting.get(key)?.shift()
      if (operation !== undefined) this.owners.set(revision, operation)
    }
  }

  /** Reports revisions that no operation accounts for. Lock keys are exempt, because expiring leases delete them. */
  reportUnexplained(locks: ReadonlySet<string>): void {
    for (const { revision, puts, deleted } of this.timeline.revisions.values()) {
      if (this.owners.has(revision)) continue

      const keys = [...puts.map(({ key }) => key), ...deleted]
      const changesOnlyLocks = keys.every((key) => locks.has(key) || key.startsWith(`${clientLock}/`))
      if (changesOnlyLocks) continue

      const what = [...puts.map(({ key, value }) => `${key} = ${value}`), ...deleted.map((key) => `${key} deleted`)]
      this.violated('every change was requested', `no operation asked for revision ${revision}: ${what.join(', ')}`)
    }
  }

  private checkAcknowledgedWrite(operation: Operation, revision: number): void {
    const floor = this.floors.get(operation) ?? 0
    if (revision <= floor) {
      this.violated(
        'revisions respect real time',
        `the write was acknowledged at revision ${revision}, but a client had seen revision ${floor} before it began`,
        operation,
      )
    }

    const { request } = operation
    const changes = changesOf(request)
    const writtenAt = changes.flatMap(({ value }) => (value === undefined ? [] : [this.timeline.writtenAt.get(value)]))
    const elsewhere = writtenAt.find((at) => at !== revision)
    if (writtenAt.length > 0 && writtenAt.every((at) => at === undefined)) {
      this.violated(
        'an acknowledged write is never lost',
        `the write was acknowledged at revision ${revision}, but is not in the history`,
        operation,
      )
    } else if (elsewhere !== undefined) {
      this.violated(
        'an acknowledged write is never lost',
        `the write was acknowledged at revision ${revision}, but is in the history at ${elsewhere}`,
        operation,
      )
    } else {
      this.expectChanges(operation, revision, changes)
    }

    if (request.type === 'write') this.expectGuard(operation, revision, request.guard, true)
    this.assignOwner(revision, operation)
  }

  private checkAcknowledgedRead(operation: Operation, revision: number, found: readonly Version[]): void {
    const { request } = operation
    const floor = this.floors.get(operation) ?? 0
    const linearizable = request.type !== 'read' || !request.serializable
    if (linearizable && revision < floor) {
      this.violated(
        'a read is never stale',
        `the read returned revision ${revision}, but a client had seen revision ${floor} before it began`,
        operation,
      )
    }

    if (request.type === 'write' && request.guard === undefined) {
      this.violated('a comparison has the correct result', `an unconditional write reported no change`, operation)
    }
    if (request.type === 'write') this.expectGuard(operation, revision, request.guard, false)

    // A deletion that found nothing counts as a read of an absent key. A write whose guard failed reads the guarded
    // key.
    const keys = keysInResponse(request)
    const at = request.type === 'read' ? (request.at ?? revision) : revision
    const seen = new Map(found.map((version) => [version.key, version]))
    for (const key of new Set([...keys, ...seen.keys()])) {
      const expected = keys.includes(key) ? this.timeline.at(key, at) : undefined
      const actual = seen.get(key)
      if (isSameVersion(expected, actual)) continue
      this.violated(
        'a read is exact at its revision',
        `at revision ${at} the read shows ${describeVersion(key, actual)}, but the history shows ${describeVersion(key, expected)}`,
        operation,
      )
    }
  }

  /** An unknown write is in the history completely, once, or not at all. A rejected one is not in it. */
  private checkUnacknowledgedWrite(operation: Operation, changes: readonly Change[], guard: Guard | undefined): void {
    const writtenAt = changes.flatMap(({ value }) => (value === undefined ? [] : [this.timeline.writtenAt.get(value)]))
    const revision = writtenAt.find((at) => at !== undefined)
    if (revision === undefined) return

    if (operation.outcome.type === 'rejected') {
      this.violated(
        'a rejected write is never applied',
        `the write was rejected, but is in the history at revision ${revision}`,
        operation,
      )
    }

    const floor = this.floors.get(operation) ?? 0
    if (revision <= floor) {
      this.violated(
        'revisions respect real time',
        `the write is in the history at revision ${revision}, but a client had seen revision ${floor} before it began`,
        operation,
      )
    }

    this.expectChanges(operation, revision, changes)
    this.expectGuard(operation, revision, guard, true)
    this.assignOwner(revision, operation)
  }

  private expectChanges(operation: Operation, revision: number, changes: readonly Change[]): void {
    const record = this.timeline.revisions.get(revision)
    const actual = [
      ...(record?.puts ?? []).map(({ key, value }) => `${key} = ${value}`),
      ...(record?.deleted ?? []).map((key) => `${key} deleted`),
    ].toSorted()

    // Deleting an absent key changes nothing.
    const expected = changes
      .filter(
        ({ key, value }) =>
          value !== undefined ||
          operation.request.type === 'delete' ||
          this.timeline.at(key, revision - 1) !== undefined,
      )
      .map(({ key, value }) => (value === undefined ? `${key} deleted` : `${key} = ${value}`))
      .toSorted()

    if (expected.join('\n') === actual.join('\n')) return
    this.violated(
      'a write is applied atomically',
      `revision ${revision} should be {${expected.join(', ')}}, but is {${actual.join(', ')}}`,
      operation,
    )
  }

  /** Checks the guard's result. If it `held`, the write made `revision`, so the guard saw the revision before. */
  private expectGuard(operation: Operation, revision: number, guard: Guard | undefined, held: boolean): void {
    if (guard === undefined) return

    const modRevision = this.timeline.at(guard.key, held ? revision - 1 : revision)?.modRevision ?? 0
    if ((modRevision === guard.modRevision) === held) return
    this.violated(
      'a comparison has the correct result',
      `the guard ${held ? 'held' : 'failed'} for ${guard.key} = revision ${guard.modRevision}, but the key was last changed at ${modRevision}`,
      operation,
    )
  }

  private assignOwner(revision: number, operation: Operation): void {
    const other = this.owners.get(revision)
    if (other === undefined) this.owners.set(revision, operation)
    else this.violated('a revision belongs to one write', `two writes have revision ${revision}`, other, operation)
  }

  private violated(rule: string, message: string, ...operations: Operation[]): void {
    this.violations.push({ rule, message, operations })
  }
}

function lockKey({ name, lease }: Extract<Request, { type: 'lock' }>): string {
  return `${name}/${lease}`
}

function changesOf(request: Request): readonly Change[] {
  if (request.type === 'write') return request.changes
  if (request.type === 'delete') return [{ key: request.key, value: undefined }]
  return []
}

function keysInResponse(request: Request): readonly string[] {
  switch (request.type) {
    case 'read':
      return request.keys
    case 'delete':
      return [request.key]
    case 'write':
      return request.guard === undefined ? [] : [request.guard.key]
    case 'lock':
      return []
  }
}

function isSameVersion(a: Version | undefined, b: Version | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return (
    a.value === b.value &&
    a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version
  )
}

function describeVersion(key: string, version: Version | undefined): string {
  if (version === undefined) return `that ${key} is absent`
  const { value, createRevision, modRevision } = version
  return `${key} = ${value} (version ${version.version}, created at ${createRevision}, changed at ${modRevision})`
}
