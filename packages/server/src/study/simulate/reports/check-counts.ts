import { counted, grouped } from 'synod/internal/simulator'

/**
 * For each check of `synod simulate`, counts the runs in which it was in force. A check is in force if its precondition
 * held, so that it could have failed. Passing a check that was never in force proves nothing.
 */
export class CheckCounts {
  /** For each check by name, the number of runs in which it was in force. */
  private readonly runsInForce = new Map<string, number>()
  private totalRuns = 0

  /** Adds one run's checks, each with whether it was in force. */
  add(checks: ReadonlyMap<string, boolean>): void {
    this.totalRuns++
    for (const [name, wasInForce] of checks) {
      const earlier = this.runsInForce.get(name) ?? 0
      this.runsInForce.set(name, earlier + (wasInForce ? 1 : 0))
    }
  }

  /** The checks that were in force in at least one run. */
  get tested(): string[] {
    return [...this.runsInForce].filter(([, runs]) => runs > 0).map(([name]) => name)
  }

  /** The checks that were never in force. */
  get untested(): string[] {
    return this.namesInForceIn(0)
  }

  json(): { checksInForce: Record<string, number>; neverInForce: string[] } {
    return { checksInForce: Object.fromEntries(this.runsInForce), neverInForce: this.untested }
  }

  /** The text report: how many checks were always in force, and the names of those that were sometimes or never. */
  lines(): string[] {
    if (this.runsInForce.size === 0) return []

    const always = this.namesInForceIn(this.totalRuns)
    const never = this.untested
    const sometimes = [...this.runsInForce]
      .filter(([, runs]) => runs > 0 && runs < this.totalRuns)
      .toSorted(([, a], [, b]) => b - a)
      .map(([name, runs]) => `${name} (${grouped(runs)})`)

    const lines = [`In force in every run: ${always.length} of ${counted(this.runsInForce.size, 'check')}`]
    if (sometimes.length > 0) lines.push(`In force in some runs: ${sometimes.join('; ')}`)
    if (never.length > 0) lines.push(`Never in force: ${never.join('; ')}`)
    return lines
  }

  /** The checks that were in force in exactly this many runs. */
  private namesInForceIn(runs: number): string[] {
    return [...this.runsInForce].filter(([, count]) => count === runs).map(([name]) => name)
  }
}
