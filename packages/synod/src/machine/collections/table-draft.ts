import { present, Queue } from '../../core/index.ts'
import type { Draft } from '../runs/write-recorder.ts'

/** Reads and replaces the whole state of a storage, of which `Capture` is an immutable copy. */
interface DraftHost<Capture> {
  capture(): Capture
  restore(capture: Capture): void
}

/**
 * The draft of a storage whose states are immutable, and so cheap to capture. The storage has the draft's state only
 * while `enter` runs, so nothing else can see it. It never needs to discard the draft by itself.
 */
export class TableDraft<Capture> implements Draft {
  isOpen = true
  private readonly host: DraftHost<Capture>
  /** The state after each run that is not kept yet, oldest first. */
  private readonly afterRuns = new Queue<Capture>()
  private newest: Capture

  constructor(host: DraftHost<Capture>) {
    this.host = host
    this.newest = host.capture()
  }

  get canGrow(): boolean {
    return this.isOpen
  }

  get canKeepRun(): boolean {
    return this.isOpen
  }

  enter(work: () => void): void {
    const applied = this.host.capture()

    try {
      this.host.restore(this.newest)
      work()
    } finally {
      this.host.restore(applied)
    }
  }

  endRun(): void {
    this.newest = this.host.capture()
    this.afterRuns.push(this.newest)
  }

  keepRun(): void {
    this.host.restore(present(this.afterRuns.shift(), 'the draft has a run'))
  }

  discard(): void {
    this.isOpen = false
  }
}
