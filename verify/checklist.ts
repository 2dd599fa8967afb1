/** Runs named checks one after another, and counts their results. */
export class Checklist {
  private readonly count = { passed: 0, failed: 0, skipped: 0 }
  private readonly script: string
  private readonly filter: string

  /** `script` is the npm script. Only the checks whose name contains `filter` are run. */
  constructor(script: string, filter = '') {
    this.script = script
    this.filter = filter
  }

  async check(name: string, run: () => Promise<void> | void, whySkipped?: string): Promise<void> {
    if (!name.includes(this.filter)) return
    if (whySkipped !== undefined) {
      this.count.skipped++
      console.log(`skipped ${name}, because ${whySkipped}`)
      return
    }

    const began = performance.now()
    try {
      await run()
      this.count.passed++
      console.log(`ok      ${name} (${Math.round((performance.now() - began) / 1000)} s)`)
    } catch (error) {
      this.count.failed++
      console.log(`FAILED  ${name}: ${error instanceof Error ? error.message : String(error)}`)
      console.log(`repeat: npm run ${this.script} -- '${name}'`)
    }
  }

  /** Prints the totals, and returns the exit code. */
  finish(): number {
    const { passed, failed, skipped } = this.count
    if (passed + failed + skipped === 0) {
      console.error(`no check has "${this.filter}" in its name: run npm run ${this.script} without an argument`)
      return 2
    }

    console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`)
    return failed === 0 ? 0 : 1
  }
}
