import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate } from 'synod'
import { expect, test } from 'vitest'
import type { World } from '../../src/simulation/world.ts'
import { addresses, machine, rejected, withLedger, type Ledger } from '../fixtures/ledger.ts'

// Goal: members spend no effort on callers that have given up. Method: more commands than slow links can carry, in
// simulated time. `withLedger('abc', scenario, links)` simulates members a, b and c of a ledger, whose command `add`
// appends an entry. The links' `bandwidth` is in Mbit/s.

const entry = 'x'.repeat(10_000)

test('at twice the load that the links can carry, most of their capacity goes to successful commands', async () => {
  const links = { bandwidth: 2, latency: 1 }
  // 2 Mbit/s are 250,000 bytes, or 25 entries, per second.
  const capacityPerSecond = 25
  const sentPerSecond = 2 * capacityPerSecond
  const measuredSeconds = 4

  const scenario = async (): Promise<void> => {
    const { commands } = connect<typeof machine>(addresses, { timeout: 2000 })
    let succeeded = 0
    const addSteadily = async (seconds: number): Promise<void> => {
      for (let i = 0; i < sentPerSecond * seconds; i++) {
        void commands.add(entry).then(
          () => succeeded++,
          () => undefined,
        )
        await sleep(1000 / sentPerSecond)
      }
    }

    // Let the queues fill up first.
    await addSteadily(7)
    const before = succeeded
    await addSteadily(measuredSeconds)

    const succeededPerSecond = (succeeded - before) / measuredSeconds
    expect(succeededPerSecond).toBeGreaterThan(0.8 * capacityPerSecond)
  }
  await withLedger('abc', scenario, links)
})

test('a queued command is rejected when its signal is aborted, and is never applied', async () => {
  const backlogLength = 80

  const scenario = async (world: World, ledger: Ledger): Promise<void> => {
    ledger.start('b', 'abc')
    ledger.start('c', 'abc')

    const { outcome, entries } = await world.process('a', async () => {
      const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
      const { commands, queries } = await replicate({ node: 'a', members, machine, data: 'data', insecure: true })
      await commands.add('first')

      // These take several seconds to replicate, so the next command is still queued when its signal is aborted.
      const backlog = Array.from({ length: backlogLength }, async () => commands.add(entry))
      const aborted = commands.add('aborted', { signal: AbortSignal.timeout(200) }).catch((error: unknown) => error)
      await Promise.all(backlog)
      await commands.add('last')
      return { outcome: await aborted, entries: await queries.all() }
    })

    expect(outcome).toMatchObject(rejected('aborted'))
    // The backlog, 'first' and 'last'.
    expect(entries).toHaveLength(backlogLength + 2)
  }
  // The scenario starts the members itself, because it needs the handle of a to send commands.
  const noMembers = ''
  await withLedger(noMembers, scenario, { bandwidth: 4, latency: 1 })
})
