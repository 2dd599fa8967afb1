import { setTimeout as sleep } from 'node:timers/promises'
import { until, type Member } from './member.ts'

const writersPerMember = 3
/** The usual pause is long, to leave CPU time for a member that is starting. */
const pauseMs = { usual: 250, underLoad: 10 }

/** Clients that write new keys through all members, and remember which were acknowledged. */
export class Writers {
  readonly acknowledged: string[] = []
  private readonly loops: Promise<void>[]
  private count = 0
  private pauseMs = pauseMs.usual
  private isStopped = false

  constructor(members: readonly Member[]) {
    this.loops = members.flatMap((member) => Array.from({ length: writersPerMember }, async () => this.write(member)))
  }

  private async write(member: Member): Promise<void> {
    while (!this.isStopped) {
      const key = `written/${member.name}/${this.count++}`
      if (await member.write(key)) this.acknowledged.push(key)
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

  /** Waits until the member has acknowledged another write. */
  async progressAt(member: Member): Promise<void> {
    const before = this.acknowledged.length
    await until(`${member.name} acknowledges a write`, () => {
      member.assertAlive()
      return this.acknowledged.slice(before).some((key) => key.startsWith(`written/${member.name}/`))
    })
  }

  async stop(): Promise<void> {
    this.isStopped = true
    await Promise.all(this.loops)
  }
}
