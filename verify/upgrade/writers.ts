import { setTimeout as sleep } from 'node:timers/promises'
import { until, type Caller } from './caller.ts'

const writersPerCaller = 3
/** The usual pause is long, to leave CPU time for a member that is starting. */
const pauseMs = { usual: 250, underLoad: 10 }

/** Clients that write new keys through members and clients, and remember which were acknowledged. */
export class Writers {
  readonly acknowledged: string[] = []
  private readonly loops: Promise<void>[] = []
  private count = 0
  private pauseMs = pauseMs.usual
  private isIdle = false
  private isStopped = false

  /** Begins to write through the caller. */
  add(caller: Caller): void {
    for (let i = 0; i < writersPerCaller; i++) this.loops.push(this.write(caller))
  }

  private async write(caller: Caller): Promise<void> {
    while (!this.isStopped) {
      const key = `written/${caller.name}/${this.count++}`
      if (!this.isIdle && (await caller.write(key))) this.acknowledged.push(key)
      await sleep(this.pauseMs)
    }
  }

  /** Runs a step at the full rate of writes. */
  async underLoad(step: () => Promise<unknown>): Promise<void> {
    this.pauseMs = pauseMs.underLoad
    // The writers finish their current pauses.
    await sleep(pauseMs.usual)
    await step()
    this.pauseMs = pauseMs.usual
  }

  /** Runs a step without starting any write. */
  async whileIdle(step: () => Promise<unknown>): Promise<void> {
    this.isIdle = true
    // The writes in flight finish.
    await sleep(pauseMs.usual)
    await step()
    this.isIdle = false
  }

  /** Waits until the caller has acknowledged another write. */
  async progressAt(caller: Caller): Promise<void> {
    const before = this.acknowledged.length
    await until(`${caller.name} acknowledges a write`, () => {
      caller.assertAlive()
      return this.acknowledged.slice(before).some((key) => key.startsWith(`written/${caller.name}/`))
    })
  }

  async stop(): Promise<void> {
    this.isStopped = true
    await Promise.all(this.loops)
  }
}
