/**
 * The names of snapshot files, and how the files combine.
 *
 * A full file, also called a whole one, holds an entire state, and its name has the log index and term of that state.
 * An incremental file holds only the changes since an earlier state, its _base_. Its name has the index and term of the
 * state that it produces, followed by those of its base. So the files form a chain:
 *
 *     snapshot-100-2, increment-180-2-100-2, increment-250-3-180-2
 *
 * Reading these three in order gives the state at index 250, term 3.
 */
import type { Index, Term } from '../../core/index.ts'

/** The log position of a state. */
export interface Position {
  readonly index: Index
  readonly term: Term
}

export function snapshotName({ index, term }: Position): string {
  return `snapshot-${index}-${term}`
}

/** An incremental snapshot holds the changes from the state at `base` to the state at its own position. */
export function incrementName({ index, term }: Position, base: Position): string {
  return `increment-${index}-${term}-${base.index}-${base.term}`
}

const fullFilePattern = /^snapshot-(\d+)-(\d+)$/
const incrementFilePattern = /^increment-(\d+-\d+)-(\d+-\d+)$/

/** Whether this is the name of a full snapshot's file, as opposed to an incremental one or any other file. */
export function isFullFile(name: string): boolean {
  return fullFilePattern.test(name)
}

/**
 * An incremental file. Here and below, a state is identified by the name that a full file of that state would have,
 * whether or not there is such a file. The examples are for `increment-180-2-100-2`.
 */
interface Increment {
  readonly name: string
  /** The state that the file produces: `snapshot-180-2`. */
  readonly state: string
  /** The state that the file starts from: `snapshot-100-2`. */
  readonly base: string
}

function incrementIn(name: string): Increment | undefined {
  const [, state, base] = incrementFilePattern.exec(name) ?? []
  if (state === undefined || base === undefined) return undefined
  return { name, state: `snapshot-${state}`, base: `snapshot-${base}` }
}

/**
 * An index of the snapshot files on this disk, which does no I/O itself. A snapshot is either one full file, or an
 * earlier snapshot's files followed by an incremental one.
 */
export class SnapshotFiles {
  private readonly fileNames = new Set<string>()
  /** The names of all full and incremental files, as a read-only view. */
  readonly names: ReadonlySet<string> = this.fileNames
  /**
   * The incremental files, by the state that they produce. There may be two for one state: one from before a crash, and
   * a later one that starts from another state.
   */
  private readonly increments = new Map<string, readonly Increment[]>()

  /** Adds the snapshot files among these names, and ignores the others. */
  add(names: readonly string[]): void {
    for (const name of names) {
      if (this.fileNames.has(name)) continue

      const increment = incrementIn(name)
      if (increment !== undefined || fullFilePattern.test(name)) this.fileNames.add(name)
      if (increment === undefined) continue

      const others = this.increments.get(increment.state) ?? []
      this.increments.set(increment.state, [...others, increment])
    }
  }

  delete(name: string): void {
    this.fileNames.delete(name)
    const state = incrementIn(name)?.state
    if (state === undefined) return

    const remaining = this.increments.get(state)?.filter((increment) => increment.name !== name) ?? []
    if (remaining.length > 0) this.increments.set(state, remaining)
    else this.increments.delete(state)
  }

  clear(): void {
    this.fileNames.clear()
    this.increments.clear()
  }

  /** The positions of the states that the files produce. */
  get positions(): Position[] {
    return [...this.names].map((name) => positionOf(name))
  }

  /** Whether there is a full file for this state. */
  isWhole(snapshot: Position): boolean {
    return this.names.has(snapshotName(snapshot))
  }

  /** Returns a snapshot's files in reading order, or undefined if any is missing. */
  of(snapshot: Position): readonly string[] | undefined {
    return this.filesOf(snapshotName(snapshot))
  }

  /**
   * Explains, for an error message, where the chain of a snapshot's files is broken. Returns undefined if the chain is
   * complete, or if there is no file at all for this snapshot.
   */
  describeGap(snapshot: Position): string | undefined {
    return this.of(snapshot) === undefined ? this.gapBefore(snapshotName(snapshot)) : undefined
  }

  /** Follows the chain backwards from this state, and describes where it breaks. */
  private gapBefore(state: string): string | undefined {
    const [increment] = this.increments.get(state) ?? []
    if (increment === undefined) return undefined
    return this.gapBefore(increment.base) ?? `the file that precedes ${increment.name} is missing`
  }

  /**
   * Returns a complete chain of files that produces this state, beginning with a full one, or undefined if none exists.
   */
  private filesOf(state: string): string[] | undefined {
    if (this.names.has(state)) return [state]
    for (const { name, base } of this.increments.get(state) ?? []) {
      const files = this.filesOf(base)
      if (files === undefined) continue

      files.push(name)
      return files
    }
    return undefined
  }

  /** Returns the full snapshots strictly between two indexes, oldest first. */
  between(after: Index, before: Index): Position[] {
    return [...this.names]
      .filter((name) => isFullFile(name) && after < indexOf(name) && indexOf(name) < before)
      .map((name) => positionOf(name))
      .toSorted((a, b) => a.index - b.index)
  }

  /**
   * Returns the files that may be deleted, now that the engine relies on the snapshot `newest`. That is all files
   * except those of `newest`, those with a later index, and those of `saved`, the base of the next incremental
   * snapshot.
   */
  superseded(newest: Position, saved: Position | undefined): string[] {
    const newestFiles = this.of(newest) ?? []
    const savedFiles = saved === undefined ? [] : (this.of(saved) ?? [])
    const kept = new Set([...newestFiles, ...savedFiles])
    return [...this.names].filter((name) => !kept.has(name) && indexOf(name) <= newest.index)
  }
}

/** Returns the name prefix of the incremental snapshots that produce this state. */
function incrementPrefix({ index, term }: Position): string {
  return `increment-${index}-${term}-`
}

/** Whether the file with this name produces that state. */
export function leadsTo(name: string, state: Position): boolean {
  return name === snapshotName(state) || name.startsWith(incrementPrefix(state))
}

/** Returns the position of the state that a file produces. Both kinds of name begin with `kind-index-term`. */
function positionOf(name: string): Position {
  return { index: indexOf(name), term: Number(name.split('-')[2]) }
}

function indexOf(name: string): Index {
  return Number(name.split('-')[1])
}
