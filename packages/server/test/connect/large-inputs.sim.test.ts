import { setTimeout as sleep } from 'node:timers/promises'
import { isByzantineEngine, present } from 'synod/internal/core'
import { expect, test } from 'vitest'
import type { SpeedOptions } from '../../src/simulation/os/speeds.ts'
import { connectAs, hostOf, withJournal } from '../fixtures/signed-journal.ts'
import type { JournalMember } from '../fixtures/signed-journal.ts'

// Goal: correct PBFT members order one large input once, and keep their primary, although the input takes several
// view-change timeouts. Method: the simulated CPUs or links need time in proportion to the size.

const largeText = 'x'.repeat(3_000_000)
/** As in production, the input fits into one journal segment. */
const conditions = { latency: 0.5, syncTime: 2, hasDefaultSegments: true }

/** The number of the member's log entries, decided or not, that are large enough to hold the input. */
function countCopies(member: JournalMember): number {
  const { engine } = member['replica'].local['member']
  const commands = isByzantineEngine(engine) ? (engine.unappliedCommands?.(0) ?? []) : []
  return commands.filter(({ bytes }) => bytes.length > largeText.length).length
}

/** Sends the input, and a small command just after it. Returns each member's view and number of copies. */
async function sendLargeInput(
  kind: 'command' | 'query',
  speeds: SpeedOptions,
): Promise<{ view: number; copies: number }[]> {
  let outcome: { view: number; copies: number }[] = []

  await withJournal(
    'abcd',
    async (_world, cluster) => {
      const members = [...cluster.members.values()]
      const client = connectAs('alice')
      const smallClient = connectAs('bob')
      await Promise.all([client.commands.measure(''), smallClient.commands.measure('')])

      const large = kind === 'command' ? client.commands.measure(largeText) : client.queries.lengthOf(largeText)
      await sleep(200)
      const small = smallClient.commands.measure('small')

      expect(await large).toBe(largeText.length)
      await small
      // A needless copy or view change may come after the results.
      await sleep(3000)

      outcome = members.map((member) => ({ view: member['replica'].local.status.term, copies: countCopies(member) }))
    },
    { ...conditions, ...speeds },
  )
  return outcome
}

const undisturbed = Array.from({ length: 4 }, () => ({ view: 0, copies: 1 }))

test('busy members order a signed input once, and keep their primary', async () => {
  // A quorum needs c or d. They take 4.5 s to read the input from the client and from the primary, and to store it.
  // Meanwhile b is idle, so its timers run, and after 3.3 s the client asks it to propose the input too. The input is
  // that of a query, because b could propose a command only after the voters have reported their clocks.
  const busyHosts = new Set([hostOf('c'), hostOf('d')])
  const outcome = await sendLargeInput('query', { cpuSpeed: (host) => (busyHosts.has(host) ? 2 : Infinity) })

  expect(outcome).toEqual(undisturbed)
})

test('members on narrow links order a signed input once, and keep their primary', async () => {
  // The input needs 2.4 s to reach the backups. The small command waits at the primary meanwhile.
  const outcome = await sendLargeInput('command', { bandwidth: 10 })

  expect(outcome).toEqual(undisturbed)
})

test('a backup allows for a signed input while the primary is still reading it from the client', async () => {
  const speeds = { cpuSpeed: (host: string) => (host === hostOf('a') ? 2 : Infinity) }

  await withJournal(
    'abcd',
    async (_world, cluster) => {
      const backup = present(cluster.members.get('b'), 'b has started')
      const client = connectAs('alice')
      await client.commands.measure('')

      const large = client.queries.lengthOf(largeText)
      await sleep(200)

      // The allowance for this size is 4.8 s.
      expect(countCopies(backup)).toBe(0)
      expect(backup['replica'].local['member'].silenceAllowance()).toBeGreaterThan(4000)
      await large
    },
    { ...conditions, ...speeds },
  )
})
