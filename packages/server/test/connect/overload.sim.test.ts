import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate } from 'synod'
import { expect, test } from 'vitest'
import { addresses, machine, rejected, withLedger } from '../fixtures/ledger.ts'

// Goal: a replicated machine does not work for callers that have given up. Method: links of 2 Mbit/s, which carry 25
// of these commands per second, in simulated time.
// `withLedger('abc', scenario, links)` simulates members a, b and c of a ledger, whose command `add` appends an entry.

const narrow = { bandwidth: 2, latency: 1 }
const entry = 'x'.repeat(10_000)

test('at twice the load that the links can carry, most of their capacity goes to successful commands', async () => {
  await withLedger(
    'abc',
    async () => {
      const { commands } = connect<typeof machine>(addresses, { timeout: 2000 })
      let succeeded = 0
      /** Sends 50 commands a second. */
      const addSteadily = async (seconds: number): Promise<void> => {
        for (let i = 0; i < 50 * seconds; i++) {
          void commands.add(entry).then(
            () => succeeded++,
            () => undefined,
          )
          await sleep(20)
        }
      }

      // Let the queues fill up first, and then measure for four seconds.
      await addSteadily(7)
      const before = succeeded
      await addSteadily(4)

      expect((succeeded - before) / 4).toBeGreaterThan(0.8 * 25)
    },
    narrow,
  )
})

test('a queued command is rejected when its signal is aborted, and is never applied', async () => {
  // The scenario starts the members itself, because it needs the handle of a to send commands.
  await withLedger(
    '',
    async (world, ledger) => {
      ledger.start('b', 'abc')
      ledger.start('c', 'abc')

      const { outcome, entries } = await world.process('a', async () => {
        const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
        const { commands, queries } = await replicate({ node: 'a', members, machine, data: 'data', insecure: true })
        await commands.add('first')

        // These take several seconds to replicate, so the next command is still queued when its signal is aborted.
        const backlog = Array.from({ length: 80 }, async () => commands.add(entry))
        const aborted = commands.add('aborted', { signal: AbortSignal.timeout(200) }).catch((error: unknown) => error)
        await Promise.all(backlog)
        await commands.add('last')
        return { outcome: await aborted, entries: await queries.all() }
      })

      expect(outcome).toMatchObject(rejected('aborted'))
      // The backlog, 'first' and 'last'.
      expect(entries).toHaveLength(82)
    },
    { bandwidth: 4, latency: 1 },
  )
})
