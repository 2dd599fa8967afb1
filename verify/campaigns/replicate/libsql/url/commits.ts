import type { Call } from '../history.ts'
import type { Entry, Observation } from '../ledger.ts'
import type { LibsqlTrial } from '../trial.ts'

/** One statement's part in a transaction. */
export type Access =
  | { readonly type: 'read'; readonly seen: readonly Observation[] }
  /** A write that is not acknowledged has an unknown outcome. One that has failed is no part of its transaction. */
  | {
      readonly type: 'write'
      readonly id: string
      readonly isAcknowledged: boolean
      readonly seen: readonly Observation[]
    }

/** A transaction, or a statement outside any, that was committed or may have been. */
interface Commit {
  readonly writes: readonly Extract<Access, { type: 'write' }>[]
  readonly isAcknowledged: boolean
}

/** What all calls of one commit have in common. */
export type CallContext = Pick<Call, 'began' | 'follows'> & { readonly isLocal: boolean }

/**
 * Collects what the callers at the URL were told about their writes. A write may be in the ledger only if one of these
 * commits has it. So this covers errors, rollbacks, refused messages and abandoned transactions without knowing them.
 */
export class Commits {
  private readonly trial: LibsqlTrial
  private readonly commits: Commit[] = []
  /** By the ID of a write, a function that describes its stream's messages. */
  private readonly sent = new Map<string, () => string>()

  constructor(trial: LibsqlTrial) {
    this.trial = trial
  }

  /** Returns the ID for a write. */
  newId(describeStream: () => string): string {
    const id = this.trial.newId('url')
    this.sent.set(id, describeStream)
    return id
  }

  noteUnknown(accesses: readonly Access[]): void {
    this.commits.push({ writes: accesses.filter((access) => access.type === 'write'), isAcknowledged: false })
  }

  /** Also adds a call for each write to the history, with the reads around it. Returns the ID of the last write. */
  noteAcknowledged(accesses: readonly Access[], context: CallContext): string | undefined {
    const { trial } = this
    const writes = accesses.filter((access) => access.type === 'write')
    this.commits.push({ writes, isAcknowledged: true })

    const ended = trial.now()
    const last = writes.at(-1)
    const readsIn = (part: readonly Access[]): Observation[] => part.flatMap(({ seen }) => seen)

    if (last === undefined) {
      // With local reads, a client behind a balancer may miss its own writes.
      const id = trial.newId('url')
      const order = context.isLocal ? { ...context, follows: undefined } : context
      const seen = { before: readsIn(accesses), after: [] }
      if (accesses.length > 0)
        trial.record({ ...order, ...seen, id, client: id, kind: 'read-only', ended, outcome: 'confirmed' })
      return undefined
    }

    trial.checks.count('URL: commits that were acknowledged')
    let start = 0
    for (const write of writes) {
      const at = accesses.indexOf(write)
      const before = readsIn(accesses.slice(start, at))
      const after = readsIn(accesses.slice(at, write === last ? undefined : at + 1))
      start = at + 1

      const { id } = write
      const outcome = write.isAcknowledged ? 'committed' : 'unknown'
      trial.record({
        ...context,
        isLocal: false,
        id,
        client: id,
        kind: 'write at the URL',
        ended,
        outcome,
        before,
        after,
      })
    }
    return last.id
  }

  /** Throws a `Violation`. */
  check(ledger: readonly Entry[]): void {
    const { checks } = this.trial
    const places = new Map(ledger.map(({ id, place }) => [id, place]))
    const inSomeCommit = new Set<string>()
    const inWholeCommit = new Set<string>()

    // After a message without a response, a client may go on with the same transaction, which then has two commits.
    for (const commit of this.commits) {
      const isWhole = isAppliedWhole(commit, places)
      for (const { id } of commit.writes) inSomeCommit.add(id)
      if (isWhole) for (const { id } of commit.writes) inWholeCommit.add(id)

      if (commit.isAcknowledged || commit.writes.length === 0) continue
      const isApplied = commit.writes.some(({ id }) => places.has(id))
      checks.count(`URL: commits of an unknown outcome that were ${isApplied ? 'applied' : 'not applied'}`)
    }

    for (const [id, describeStream] of this.sent) {
      if (!places.has(id)) continue

      const details = (): string => `${id} is at place ${places.get(id)}\n${describeStream()}`
      checks.demand('a write at the URL is applied only if it may have been committed', inSomeCommit.has(id), details)
      checks.demand('a transaction at the URL is applied as a whole', inWholeCommit.has(id), details)
    }
  }
}

/** Whether the ledger has all acknowledged writes and any of the others, in their order and with nothing in between. */
function isAppliedWhole({ writes }: Commit, places: ReadonlyMap<string, number>): boolean {
  const hasAll = writes.every(({ id, isAcknowledged }) => places.has(id) || !isAcknowledged)
  const applied = writes.flatMap(({ id }) => places.get(id) ?? [])
  return hasAll && applied.every((place, at) => place - at === applied[0])
}
