/** The faults, the deployments and the members' warnings of one run. */
export class Timeline {
  readonly lines: string[] = []
  /** The members' warnings and errors, without their times. */
  readonly warnings: string[] = []
  faults = 0
  private readonly now: () => number
  private readonly beat: (() => void) | undefined

  /** `now` returns the simulated time in milliseconds. `beat` is called for each line. */
  constructor(now: () => number, beat: (() => void) | undefined) {
    this.now = now
    this.beat = beat
  }

  readonly note = (member: string, what: string): void => {
    const seconds = (this.now() / 1000).toFixed(3)
    this.lines.push(`${seconds.padStart(8)} s  ${member}  ${what}`)
    this.beat?.()
  }

  readonly noteWarning = (member: string, warning: string): void => {
    this.warnings.push(`${member}: ${warning}`)
    this.note(member, warning)
  }

  readonly noteFault = (member: string, what: string): void => {
    this.faults++
    this.note(member, what)
  }
}
