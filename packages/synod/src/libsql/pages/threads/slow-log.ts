import type { Logger } from '../../../core/index.ts'
import { withoutLiterals } from '../../../sqlite/statements/without-literals.ts'

interface TimedStatement {
  readonly sql: string
  readonly since: number
}

const periodMs = 60_000
const messagesPerPeriod = 20

/** Logs the statements that take longer than `slowMs`: once in each period while one runs, and when it has ended. */
export class SlowLog {
  private readonly slowMs: number
  private readonly log: Logger | undefined
  /** When each running statement was last logged. */
  private readonly loggedAt = new WeakMap<TimedStatement, number>()
  /** The first message after a quiet time begins a period. */
  private periodEnd = -Infinity
  private messages = 0
  /** The slow statements that have ended in this period, and have got no message. */
  private omitted = 0

  constructor(slowMs: number, log: Logger | undefined) {
    this.slowMs = slowMs
    this.log = log
  }

  /** Call it periodically. A statement for which this period has no message left gets one in the next. */
  review(running: readonly TimedStatement[], now: number): void {
    this.endPeriodIfDue(now)

    for (const statement of running) {
      const wasLoggedRecently = now - (this.loggedAt.get(statement) ?? -Infinity) < periodMs
      if (wasLoggedRecently || !this.isSlow(statement, now)) continue

      const message = 'a slow statement is still running: to stop it, see `synod replicate status`'
      if (this.tryToLog(message, statement, now)) this.loggedAt.set(statement, now)
    }
  }

  ended(statement: TimedStatement, now: number): void {
    if (!this.isSlow(statement, now)) return

    this.endPeriodIfDue(now)
    if (!this.tryToLog('a slow statement has ended', statement, now)) this.omitted++
  }

  private isSlow({ since }: TimedStatement, now: number): boolean {
    return now - since > this.slowMs
  }

  private tryToLog(message: string, { sql, since }: TimedStatement, now: number): boolean {
    if (this.messages === messagesPerPeriod) return false
    if (this.messages++ === 0) this.periodEnd = now + periodMs

    this.log?.warn(message, { ms: Math.round(now - since), sql: withoutLiterals(sql) })
    return true
  }

  private endPeriodIfDue(now: number): void {
    if (now < this.periodEnd) return

    const { omitted: count } = this
    if (count > 0)
      this.log?.warn('further slow statements were not logged: to see the slowest, raise `slowStatementTime`', {
        count,
      })

    this.messages = 0
    this.omitted = 0
  }
}
