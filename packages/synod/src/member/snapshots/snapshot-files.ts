/**
 * The names of snapshot files, and how the files combine. A name has the index and term of the state that the file
 * produces. An incremental file also names the state that it starts from, so the files form a chain:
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

/** An incremental snapshot holds the changes from the state at `before` to the state at its own position. */
export function incrementName({ index, term }: Position, before: Position): string {
  return `increment-${index}-${term}-${before.index}-${before.term}`
}

const wholeFile = /^snapshot-(\d+)-(\d+)$/
const incrementFile = /^increment-(\d+-\d+)-(\d+-\d+)$/

/** Whether this is the name of a full snapshot's file, as opposed to an incremental one or any other file. */
export function isSnapshot(name: string): boolean {
  return wholeFile.test(name)
}

/** An incremental snapshot's file. A state is identified by the name that its full snapshot would have. */
interface Increment {
  readonly name: string
  /** The state that the file produces. */
  readonly state: string
  /** The state that the file starts from. */
  readonly before: string
}

function incrementIn(name: string): Increment | undefined {
  const [, state, before] = incrementFile.exec(name) ?? []
  if (state === undefined || before === undefined) return undefined
  return { name, state: `snapshot-${state}`, before: `snapshot-${before}` }
}

/**
 * An index of the snapshot files on this disk, which does no I/O itself. A snapshot is either one full (whole) file, or
 * an earlier snapshot's files followed by an incremental one.
 */
export class SnapshotFiles {
  private readonly all = new Set<string>()
  readonly names: ReadonlySet<string> = this.all
  /**
   * The incremental snapshots, by the name that a full snapshot of the same state would have. There may be two for one
   * state: one from before a crash, and a later one with a different base.
   */
  private readonly increments = new Map<string, readonly Increment[]>()

  /** Adds the snapshot files among these names, and ignores the others. */
  add(names: readonly string[]): void {
    for (const name of names) {
      if (this.all.has(name)) continue

      const increment = incrementIn(name)
      if (increment !== undefined || wholeFile.test(name)) this.all.add(name)
      if (increment === undefined) continue

      const others = this.increments.get(increment.state) ?? []
      this.increments.set(increment.state, [...others, increment])
    }
  }

  delete(name: string): void {
    this.all.delete(name)
    const state = incrementIn(name)?.state
    if (state === undefined) return

    const remaining = this.increments.get(state)?.filter((increment) => increment.name !== name) ?? []
    if (remaining.length > 0) this.increments.set(state, remaining)
    else this.increments.delete(state)
  }

  clear(): void {
    this.all.clear()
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

  /** Says which file an incremental snapshot lacks. Returns undefined if it is complete, or has no file at all. */
  describeGap(snapshot: Position): string | undefined {
    return this.of(snapshot) === undefined ? this.gapBefore(snapshotName(snapshot)) : undefined
  }

  /** Follows the chain backwards from this state, and describes where it breaks. */
  private gapBefore(state: string): string | undefined {
    const [increment] = this.increments.get(state) ?? []
    if (increment === undefined) return undefined
    return this.gapBefore(increment.before) ?? `the file that precedes ${increment.name} is missing`
  }

  /**
   * Returns a complete chain of files that produces this state, beginning with a full one, or undefined if none exists.
   */
  private filesOf(state: string): string[] | undefined {
    if (this.names.has(state)) return [state]
    for (const { name, before } of this.increments.get(state) ?? []) {
      const files = this.filesOf(before)
      if (files === undefined) continue

      files.push(name)
      return files
    }
    return undefined
  }

  /** Returns the full snapshots strictly between two indexes, oldest first. */
  between(after: Index, before: Index): Position[] {
    return [...this.names]
      .filter((name) => isSnapshot(name) && after < indexOf(name) && indexOf(name) < before)
      .map((name) => positionOf(name))
      .toSorted((a, b) => a.index - b.index)
  }

  /**
   * Returns the files that may be deleted. It keeps the files of `newest`, all files with a later index, and the files
   * of `saved`, on which the next incremental snapshot will build.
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

/** Returns the position of the state that a full or incremental file produces. */
function positionOf(name: string): Position {
  return { index: indexOf(name), term: Number(name.split('-')[2]) }
}

function indexOf(name: string): Index {
  return Number(name.split('-')[1])
}
