import type { Eventual } from '../../platform/eventual.ts'
import type { WriteTransaction, WriteOptions } from '../transactions/transaction-source.ts'
import type { SqlChange, SqlState } from '../sql/contract.ts'
import type { SqlSource } from '../sql/source.ts'

interface WaitingCall {
  /** The value of `timeWithoutQuorum` when the call was made. */
  readonly since: number
  readonly run: (source: SqlSource) => void
  readonly fail: (error: unknown) => void
}

/** Holds calls back until the member has started and `setup` has finished, and then passes them on in their order. */
export class Gate implements SqlSource {
  private waiting: WaitingCall[] = []
  /** Set while the gate is open. */
  private source: SqlSource | undefined
  /** Set once the gate is shut for good. */
  private failure: { readonly error: unknown } | undefined
  /** For how many milliseconds the member has been without a quorum. */
  private timeWithoutQuorum = 0

  get isOpen(): boolean {
    return this.source !== undefined
  }

  get isShut(): boolean {
    return this.failure !== undefined
  }

  read<Result>(select: (state: SqlState) => Result): Promise<Result> {
    return this.pass((source) => source.read(select))
  }

  write<Result>(
    work: (change: SqlChange) => Eventual<Result>,
    options?: WriteOptions<SqlState, SqlChange>,
  ): Promise<Result> {
    return this.pass((source) => source.write(work, options))
  }

  begin(origin: Error): Promise<WriteTransaction<SqlChange>> {
    return this.pass((source) => source.begin(origin))
  }

  private pass<Result>(call: (source: SqlSource) => Promise<Result>): Promise<Result> {
    if (this.failure !== undefined) return Promise.reject(this.failure.error)
    if (this.source !== undefined) return call(this.source)

    return new Promise((resolve, reject) => {
      const run = (opened: SqlSource): void => resolve(call(opened))
      this.waiting.push({ since: this.timeWithoutQuorum, run, fail: reject })
    })
  }

  /** Has no effect once the gate is shut. */
  open(source: SqlSource): void {
    if (this.isShut) return

    this.source = source
    for (const call of this.waiting.splice(0)) call.run(source)
  }

  /** Makes later calls wait until the next `open`. */
  hold(): void {
    this.source = undefined
  }

  /** Fails the waiting calls, and all later ones. Only the first error counts. */
  shut(error: unknown): void {
    if (this.isShut) return

    this.source = undefined
    this.failure = { error }
    for (const call of this.waiting.splice(0)) call.fail(error)
  }

  /** Notes that the member has a quorum, so the calls wait only for a setup. Their timeouts begin anew. */
  quorumSeen(): void {
    if (this.timeWithoutQuorum === 0) return

    this.timeWithoutQuorum = 0
    this.waiting = this.waiting.map((call) => ({ ...call, since: 0 }))
  }

  /** Notes that `elapsed` more milliseconds have passed without a quorum, and fails the calls that reach `timeout`. */
  quorumMissed(elapsed: number, timeout: number, createError: () => Error): void {
    this.timeWithoutQuorum += elapsed

    const isOverdue = (call: WaitingCall): boolean => this.timeWithoutQuorum - call.since > timeout
    const overdue = this.waiting.filter(isOverdue)
    this.waiting = this.waiting.filter((call) => !isOverdue(call))
    for (const call of overdue) call.fail(createError())
  }
}
