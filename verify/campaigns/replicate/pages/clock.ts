import timers from 'node:timers/promises'
import { replace } from './replace.ts'

interface Sleeper {
  readonly until: number
  readonly wake: () => void
}

/** Simulated time for the storage, which reads the clock and sleeps. It replaces the real one until `restore`. */
export class Clock {
  /** In milliseconds. */
  now = 0
  private sleepers: Sleeper[] = []
  private readonly restorers: (() => void)[]

  constructor() {
    this.restorers = [replace(performance, { now: () => this.now }), replace(timers, { setTimeout: this.sleep })]
  }

  readonly sleep = async (milliseconds: number): Promise<void> =>
    new Promise((wake) => {
      this.sleepers.push({ until: this.now + milliseconds, wake })
    })

  advance(milliseconds: number): void {
    this.now += milliseconds

    const due = this.sleepers.filter(({ until }) => until <= this.now)
    this.sleepers = this.sleepers.filter(({ until }) => until > this.now)
    for (const { wake } of due) wake()
  }

  restore(): void {
    for (const restore of this.restorers) restore()
  }
}
