import { present } from 'synod/internal/core'
import type { Reference, State } from './reference.ts'
import type { Entry, Run } from './storage-driver.ts'

/** Stands for the consensus: an array of the entries that are decided. It knows the right data at each index. */
export class Log {
  readonly entries: Entry[] = []
  /** The length of the log after its last run. */
  lastRunIndex = 0
  /** The runs that a damaged member has made. */
  readonly suspectRuns: Set<Entry> = new Set()
  /** If the members begin with other bytes, the first entry has no pages. An empty member installs this in its place. */
  firstSnapshot: readonly Uint8Array[] | undefined
  private readonly reference: Reference
  /** It begins with the state before the first entry. */
  private readonly states: State[]
  private lastStamp = 0

  constructor(reference: Reference) {
    this.reference = reference
    this.states = [reference.state]
  }

  readonly nextStamp = (): number => ++this.lastStamp

  /** Plain SQLite must have run the transaction of a run, and no later one. */
  add(entry: Entry): void {
    this.entries.push(entry)
    if (entry.type === 'run') this.lastRunIndex = this.entries.length

    const state = entry.type === 'run' ? this.reference.state : this.stateAt(this.lastRunIndex)
    this.states.push(state)
  }

  /** The length of the log after its first run, which has created the schema. */
  get firstIndex(): number {
    return this.entries.findIndex(({ type }) => type === 'run') + 1
  }

  /** Returns the data of a member that has applied this many entries. */
  stateAt(index: number): State {
    return present(this.states[index], 'the log has this index')
  }

  /** Returns how many parts of a run are staged at the log's end. Any other entry drops them. */
  stagedParts({ stamp }: Run): number {
    const lastOther = this.entries.findLastIndex((entry) => entry.stamp !== stamp)
    return this.entries.length - 1 - lastOther
  }
}
