import { assert, present, Queue } from '../../core/index.ts'
import type { Draft } from '../../machine/index.ts'
import type { SqlSession } from '../sql/session.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { PageChange } from './page-change.ts'
import type { Writer } from './sql/writer.ts'

/** What a draft needs of its storage. */
interface DraftHost {
  /** Called when a run is applied. `change` is undefined if the run has none. */
  keep(change: PageChange | undefined): void
  /** Takes back all pending commits. */
  undoPending(): void
  /** Called if the draft is discarded while a statement runs on a thread. `undo` must follow once that has ended. */
  abandon(draft: PageDraft, running: Promise<unknown>): void
}

/** The member's transactions that the log has not applied yet. */
export class PageDraft implements Draft {
  isOpen = true
  /** Whether `enter` is running. */
  isEntered = false
  /** The change of the run that is being made. */
  current: PageChange | undefined
  private readonly host: DraftHost
  /** The change of each run that is not kept yet, oldest first. */
  private readonly runs = new Queue<{ readonly change: PageChange | undefined }>()

  constructor(host: DraftHost) {
    this.host = host
  }

  /** Returns the oldest of the session's transactions that are open or in flight. */
  firstChangeOf(session: SqlSession): PageChange | undefined {
    for (const { change } of this.runs) if (change?.contexts.has(session) === true) return change
    return this.current?.contexts.has(session) === true ? this.current : undefined
  }

  /** Counts the pending commits in which other sessions have a part. */
  commitsOfOthers(session: SqlSession): number {
    if (!this.isOpen) return 0
    return [...this.runs].filter(({ change }) => change?.commit !== undefined && change.onlySession !== session).length
  }

  /** Whether a transaction that is open or in flight has run on this connection. */
  uses(writer: Writer): boolean {
    return this.current?.writer === writer || [...this.runs].some(({ change }) => change?.writer === writer)
  }

  get canGrow(): boolean {
    return this.isOpen
  }

  get canKeepRun(): boolean {
    return this.isOpen
  }

  enter(work: () => void): void {
    assert(this.isOpen, 'a discarded draft is not used again')

    this.isEntered = true
    try {
      work()
    } finally {
      this.isEntered = false
    }
  }

  rollBackCurrent(): void {
    const { current } = this
    this.current = undefined
    orFail(() => current?.rollBack())
  }

  endRun(): void {
    this.runs.push({ change: this.current })
    this.current = undefined
  }

  keepRun(): void {
    const { change } = present(this.runs.shift(), 'the draft has a run')
    orFail(() => this.host.keep(change))
  }

  discard(): void {
    if (!this.isOpen) return
    this.isOpen = false

    for (const { change } of this.runs) noteUndoneInSessions(change)
    noteUndoneInSessions(this.current)

    const running = this.current?.stop()
    if (running === undefined) this.undo()
    else this.undoAfter(running)
  }

  private undoAfter(running: Promise<unknown>): void {
    for (const { change } of this.runs) change?.expectUndo()
    this.current?.expectUndo()

    this.host.abandon(this, running)
  }

  undo(): void {
    this.rollBackCurrent()

    orFail(() => {
      this.host.undoPending()
      while (this.runs.length > 0) this.runs.shift()?.change?.noteUndone()
    })
  }
}

function noteUndoneInSessions(change: PageChange | undefined): void {
  for (const [session, context] of change?.contexts ?? []) session.noteUndone(context)
}
