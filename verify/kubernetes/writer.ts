import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected, Unknown } from '@synod/client'
import type { Client } from '@synod/client'
import { eventually } from './site.ts'

const prefix = 'app/written/'

/** Writes new keys, one after another, and remembers which were acknowledged. */
export class Writer {
  /** The longest time between two acknowledgements. */
  longestGapMs = 0
  private readonly client: Client
  private readonly acknowledged: string[] = []
  private readonly rejected = new Set<string>()
  private attempts = 0
  private isRunning = false
  private running: Promise<void> | undefined

  constructor(client: Client) {
    this.client = client
    this.resume()
  }

  resume(): void {
    this.isRunning = true
    this.running = this.write()
  }

  async pause(): Promise<void> {
    this.isRunning = false
    await this.running
  }

  /** Waits for more acknowledgements. The cluster must then have every acknowledged write, and no rejected one. */
  async verify(): Promise<void> {
    const before = this.acknowledged.length
    await eventually(() => assert.ok(this.acknowledged.length > before + 3, 'writes have stopped'))

    const expected = [...this.acknowledged]
    const stored = new Set((await this.client.list({ prefix })).entries.map(({ key }) => key))
    const lost = expected.filter((key) => !stored.has(key))
    const rejectedButStored = [...this.rejected].filter((key) => stored.has(key))
    assert.deepEqual({ lost, rejectedButStored }, { lost: [], rejectedButStored: [] })
  }

  private async write(): Promise<void> {
    for (let last = performance.now(); this.isRunning; await sleep(200)) {
      const key = prefix + this.attempts++
      try {
        await this.client.put(key, 'value')
        this.acknowledged.push(key)
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - last)
        last = performance.now()
      } catch (error) {
        if (error instanceof Rejected) this.rejected.add(key)
        else if (!(error instanceof Unknown)) throw error
      }
    }
  }
}
