import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, Unknown, type MachineClient } from 'synod'
import { expect, test } from 'vitest'
import { defaultFaultTypes } from '../../src/simulation/faults.ts'
import type { World } from '../../src/simulation/world.ts'
import { addresses, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: whatever fails, a `connect()` client applies each command once and delivers each event once. Method: three
// simulated members of a ledger under random faults. The command `add` appends an entry, emits it as an event and
// returns its index, but throws for an entry that starts with "bad".

/** By entry: the index that `add` returned, or its error. */
type Outcomes = Map<string, number | Error>

/** Collects events up to and including the event 'last'. */
async function readUntilLast(subscription: AsyncIterable<{ event: string }>): Promise<string[]> {
  const events: string[] = []
  for await (const { event } of subscription) {
    events.push(event)
    if (event === 'last') break
  }
  return events
}

/** Adds distinct entries until `isOver` is set. Every tenth entry is one for which the command throws. */
class Workload {
  readonly outcomes: Outcomes = new Map()
  isOver = false
  private count = 0

  /** Runs one client, with two concurrent callers. */
  async runClient({ timeout }: { timeout: number }): Promise<void> {
    const client = connect<typeof machine>(addresses, { timeout })
    await Promise.all([this.keepAdding(client), this.keepAdding(client)])
  }

  private async keepAdding({ commands }: MachineClient<typeof machine>): Promise<void> {
    while (!this.isOver) {
      this.count++
      const entry = this.count % 10 === 0 ? `bad ${this.count}` : `entry ${this.count}`
      this.outcomes.set(entry, await commands.add(entry).catch((error: Error) => error))
      await sleep(500 * Math.random())
    }
  }
}

/** An acknowledged entry must be at the index that its caller was told, and a rejected one must be absent. */
function expectTrueOutcomes(outcomes: Outcomes, entries: readonly unknown[]): void {
  for (const [entry, outcome] of outcomes) {
    if (outcome instanceof Unknown) continue
    if (outcome instanceof Rejected) expect(entries).not.toContain(entry)
    else expect(entries.indexOf(entry), `the index of "${entry}"`).toBe(outcome)
  }
}

test('under random faults, commands are applied once and events are delivered once', async () => {
  const scenario = async (world: World): Promise<void> => {
    const reader = connect<typeof machine>(addresses, { timeout: Infinity })
    const reading = readUntilLast(reader.subscribe())
    await reader.commands.add('first')

    // Two clients, each on its own host, add entries while faults strike.
    const workload = new Workload()
    const clients = [
      world.process('hasty', async () => workload.runClient({ timeout: 3000 })),
      world.process('patient', async () => workload.runClient({ timeout: 120_000 })),
    ]
    await sleep(30_000)

    workload.isOver = true
    await world.heal()
    await Promise.all(clients)
    await reader.commands.add('last')
    const events = await reading

    const entries = await reader.queries.all()
    expect(entries, 'an entry was applied twice').toEqual([...new Set(entries)])
    // A command with an unknown outcome may still be applied after 'last'.
    expect(events).toEqual(entries.slice(0, entries.indexOf('last') + 1))
    expectTrueOutcomes(workload.outcomes, entries)
  }

  // A member cannot start on a full disk.
  const faults = defaultFaultTypes.filter((type) => type !== 'full-disk')
  await withLedger('abc', scenario, { seeds: 1, faults, latency: 20 })
})
