import type { Index, NodeId } from '../../core/index.ts'
import type { VotesNote } from '../../machine/index.ts'

/** One member's note with votes, and the index of its log entry. */
interface DecidedNote {
  readonly index: Index
  readonly author: NodeId
  readonly note: VotesNote
}

/** A queue of the notes with votes whose log entries are decided, but not yet applied. The oldest comes first. */
export class UnappliedNotes {
  private notes: DecidedNote[] = []
  /**
   * How many of `notes` have been taken. They stay in the array until all are taken, because removing them one by one
   * would be slow when a replay of the log has queued very many.
   */
  private takenCount = 0

  /** Undefined if the queue is empty. */
  get newestIndex(): Index | undefined {
    return this.notes.at(-1)?.index
  }

  push(note: DecidedNote): void {
    this.notes.push(note)
  }

  /** Takes the oldest note, provided that it is in the log at or before `index`. */
  takeThrough(index: Index): DecidedNote | undefined {
    const next = this.notes[this.takenCount]
    if (next === undefined || next.index > index) return undefined

    this.takenCount++
    if (this.takenCount === this.notes.length) {
      this.notes = []
      this.takenCount = 0
    }
    return next
  }
}
