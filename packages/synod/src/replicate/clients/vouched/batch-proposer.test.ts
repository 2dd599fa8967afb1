import { expect, test } from 'vitest'
import { encodeUtf8, type Command } from '../../../core/index.ts'
import { Alarm } from '../../base/alarm.ts'
import type { Replica } from '../../replica.ts'
import { BatchProposer } from './batch-proposer.ts'

// Goal: a member does not propose a large batch that is already on its way, and a faulty member cannot use that to
// suppress the batch. Method: a fake member, whose clock and unapplied log entries the test controls.

/** It may be held for 1 s because of its size, and for two election timeouts of 1 s. */
const largeBatch = `signature\t${'x'.repeat(300_000 - 10)}`
const holdMs = 3000

/** An entry of the member d. */
function entryWith(text: string, sequence = 1): Command {
  return { origin: 'd', sequence, checksum: 0, bytes: encodeUtf8(`head${text}tail`) }
}

class FakeMember {
  unapplied: Command[] = []
  /** The length of each batch that the member has proposed. */
  readonly proposed: number[] = []
  private now = 0
  private readonly timers = new Set<{ readonly due: number; readonly ring: () => void }>()
  private readonly proposer: BatchProposer

  constructor() {
    const now = (): number => this.now
    const startTimer = (delay: number, ring: () => void): (() => void) => {
      const timer = { due: this.now + delay, ring }
      this.timers.add(timer)
      return () => void this.timers.delete(timer)
    }
    const local = {
      now,
      electionTimeout: 1000,
      alarm: (work: () => void) => new Alarm({ now, startTimer }, work),
      unappliedEntries: () => this.unapplied,
      submit: async ({ text }: { text: string }) => this.proposed.push(text.length),
    }
    const signals = { clockChecked: { on: () => undefined } }
    this.proposer = new BatchProposer({ local, signals, state: { allows: { calls: true } } } as unknown as Replica)
  }

  async ask(text: string, isWanted = (): boolean => true): Promise<void> {
    this.proposer.add({ about: 'queries', text, receivedAt: this.now, isWanted, done: () => undefined })
    await this.pass(0)
  }

  /** Advances the clock, fires the timers that are due, and waits for the work that they put off. */
  async pass(milliseconds: number): Promise<void> {
    this.now += milliseconds
    for (const timer of this.timers) if (timer.due <= this.now && this.timers.delete(timer)) timer.ring()
    await Promise.resolve()
  }
}

test('a batch that is on its way is not proposed, and does not delay other batches', async () => {
  const member = new FakeMember()
  member.unapplied = [entryWith(largeBatch)]
  const otherBatch = `other${largeBatch}`.replace('signature', 'signed')
  let isWanted = true

  await member.ask(largeBatch, () => isWanted)
  await member.ask(otherBatch)
  // The entry is applied, so the client has its outcomes.
  member.unapplied = []
  isWanted = false
  await member.pass(holdMs)

  expect(member.proposed).toEqual([otherBatch.length])
})

test('a batch is proposed at the time limit if its entry is never applied', async () => {
  const member = new FakeMember()
  member.unapplied = [entryWith(largeBatch)]

  await member.ask(largeBatch)
  await member.pass(holdMs - 100)
  const proposedEarly = [...member.proposed]
  await member.pass(100)

  expect(proposedEarly).toEqual([])
  expect(member.proposed).toEqual([largeBatch.length])
})

test('a faulty member cannot keep a batch held with one entry after another', async () => {
  const member = new FakeMember()
  member.unapplied = [entryWith(largeBatch)]
  await member.ask(largeBatch)

  member.unapplied = [entryWith(largeBatch, 2)]
  await member.pass(100)

  expect(member.proposed).toEqual([largeBatch.length])
})

test('a small batch is proposed although it is on its way', async () => {
  const member = new FakeMember()
  member.unapplied = [entryWith('small')]

  await member.ask('small')

  expect(member.proposed).toEqual(['small'.length])
})
