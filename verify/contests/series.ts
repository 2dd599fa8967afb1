import { setImmediate } from 'node:timers/promises'
import type { ContestContext, Contests } from 'synod/internal/simulator'

export interface Violation {
  readonly seed: number
  readonly check: string
  readonly message: string
}

/** Consecutive contests of one engine. The series ends at whichever limit comes first. */
export interface Series {
  readonly firstSeed: number
  readonly countMax: number
  readonly cpuSecondsMax: number
  readonly violationsMax: number
  readonly signal: AbortSignal
  /** Receives each event of each contest. */
  readonly log: ContestContext['log']
  onViolation(violation: Violation): void
}

export interface Totals {
  readonly count: number
  readonly cpuSeconds: number
  /** The number of violations of each check that has failed. */
  readonly violations: ReadonlyMap<string, number>
}

/** Reading the CPU time after every contest would slow the series down. */
const contestsPerTick = 20

/** Ends a contest at its first violation. */
class Violated extends Error {
  readonly check: string

  constructor(check: string, message: string) {
    super(message)
    this.check = check
  }
}

export async function runSeries(contests: Contests, series: Series): Promise<Totals> {
  const { firstSeed, countMax, cpuSecondsMax, violationsMax, signal, log } = series
  const startedAt = cpuSecondsSoFar()
  const violations = new Map<string, number>()
  let violationCount = 0
  let count = 0

  while (count < countMax && violationCount < violationsMax && !signal.aborted) {
    const violation = runContest(contests, firstSeed + count, log)
    count++

    if (violation !== undefined) {
      violationCount++
      violations.set(violation.check, (violations.get(violation.check) ?? 0) + 1)
      series.onViolation(violation)
    }

    if (count % contestsPerTick !== 0) continue
    if (cpuSecondsSoFar() - startedAt >= cpuSecondsMax) break

    // A signal is handled only between two ticks of the event loop.
    await setImmediate()
  }
  return { count, cpuSeconds: cpuSecondsSoFar() - startedAt, violations }
}

function runContest(contests: Contests, seed: number, log: ContestContext['log']): Violation | undefined {
  const violation = (check: string, message: string): never => {
    throw new Violated(check, message)
  }

  try {
    contests.run({ seed, log, violation, reach: () => undefined })
    return undefined
  } catch (error) {
    if (error instanceof Violated) return { seed, check: error.check, message: error.message }

    // An engine's failed assertion is a finding too.
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
    return { seed, check: 'no exception is thrown', message }
  }
}

function cpuSecondsSoFar(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}
