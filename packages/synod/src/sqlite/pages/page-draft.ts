import { assert, present, Queue } from '../../core/index.ts'
import type { Draft } from '../../machine/index.ts'
import type { SqlContext } from '../interactive/contract.ts'
import { orFail } from '../node-sqlite.ts'
import type { PageChange } from './page-change.ts'
import type { Writer } from './sql/writer.ts'

/** What a draft needs of its storage. */
interface DraftHost {
  /** Called when a run is applied. `change` is undefined if the run has none. */
  keep(change: PageChange | undefined): void
  /** Takes back all pending commits. */
  undoPending(): void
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

  /** Whether no transaction is open or in flight. */
  get isEmpty(): boolean {
    return !this.isOpen || (this.current === undefined && this.runs.length === 0)
  }

  /** Whether a transaction that is open or in flight has run on this connection. */
  uses(writer: Writer): boolean {
    if (!this.isOpen) return false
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

  /** Called when a transaction begins. One that is repeated must not see what its earlier attempt has left in its session. */
  rewindSession(context: SqlContext): void {
    const { session } = context
    context.position ??= ++session.transactions

    // If an earlier transaction was repeated since, the session continues from that one.
    const isAhead = session.lastPosition >= context.position
    if (isAhead) session.state = context.stateAtStart ?? session.state

    context.stateAtStart = session.state
    session.lastPosition = context.position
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

    this.rollBackCurrent()
    orFail(() => {
      this.host.undoPending()
      for (const { change } of this.runs) change?.dropConnectionIfChanged()
    })
  }
}
