import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate } from 'synod'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import type { World } from '../../src/simulation/world.ts'
import { addresses, machine, rejected, withLedger, type Ledger } from '../fixtures/ledger.ts'

// Goal: members spend no effort on callers that have given up. Method: more commands than slow links can carry, in
// simulated time. `withLedger('abc', scenario, links)` simulates members a, b and c of a ledger, whose command `add`
// appends an entry. The links' `bandwidth` is in Mbit/s.

const entry = 'x'.repeat(10_000)
/** 2 Mbit/s are 250,000 bytes, or 25 entries, per second. */
const narrowLinks = { bandwidth: 2, latency: 1 }
const goodputMin = 0.8 * 25

/** Starts twice as many calls as the links carry. Returns the successes per second once the queues are full. */
async function overloadWith(call: () => Promise<unknown>): Promise<number> {
  const perSecond = 50
  let succeeded = 0
  const callSteadily = async (seconds: number): Promise<void> => {
    for (let i = 0; i < perSecond * seconds; i++) {
      void call().then(
        () => succeeded++,
        () => undefined,
      )
      await sleep(1000 / perSecond)
    }
  }

  // Let the queues fill up first.
  await callSteadily(7)

  const before = succeeded
  const measuredSeconds = 4
  await callSteadily(measuredSeconds)
  return (succeeded - before) / measuredSeconds
}

/** Adds two short entries per second during `overloadWith`. Returns the errors. */
async function addPatiently(add: (entry: string) => Promise<unknown>): Promise<unknown[]> {
  const calls: Promise<unknown>[] = []
  const errors: unknown[] = []
  for (let i = 0; i < 22; i++) {
    calls.push(add('patient').catch((error: unknown) => errors.push(error)))
    await sleep(500)
  }

  await Promise.all(calls)
  return errors
}

const impatiently = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(2000) })

test('at twice the load that the links can carry, most of their capacity goes to successful commands', async () => {
  const scenario = async (): Promise<void> => {
    const { commands } = connect<typeof machine>(addresses, { timeout: 2000 })

    const succeededPerSecond = await overloadWith(async () => commands.add(entry))

    expect(succeededPerSecond).toBeGreaterThan(goodputMin)
  }
  await withLedger('abc', scenario, narrowLinks)
})

test('a client that keeps aborting its commands gets no other client refused', async () => {
  const scenario = async (_: World, ledger: Ledger): Promise<void> => {
    const address = [`${await ledger.leader()}:8000`]
    const impatient = connect<typeof machine>(address)
    const patient = connect<typeof machine>(address)

    const [succeededPerSecond, errors] = await Promise.all([
      overloadWith(async () => impatient.commands.add(entry, impatiently())),
      addPatiently(async (text) => patient.commands.add(text)),
    ])

    expect(errors).toEqual([])
    expect(succeededPerSecond).toBeGreaterThan(goodputMin)
  }
  await withLedger('abc', scenario, narrowLinks)
})

test('commands that are aborted on ever new connections do not waste the capacity', async () => {
  const scenario = async (_: World, ledger: Ledger): Promise<void> => {
    const address = [`${await ledger.leader()}:8000`]

    const succeededPerSecond = await overloadWith(async () => {
      await using client = connect<typeof machine>(address)
      await client.commands.add(entry, impatiently())
    })

    expect(succeededPerSecond).toBeGreaterThan(goodputMin)
  }
  await withLedger('abc', scenario, narrowLinks)
})

test("a member's own command without a signal is not refused because others are aborted", async () => {
  const scenario = async (world: World, ledger: Ledger): Promise<void> => {
    ledger.start('b', 'abc')
    ledger.start('c', 'abc')

    const [succeededPerSecond, errors] = await world.process('a', async () => {
      const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
      const { commands } = await replicate({
        node: 'a',
        members,
        machine,
        data: 'data',
        insecure: true,
        create: today(),
      })
      await commands.add('first')

      return Promise.all([
        overloadWith(async () => commands.add(entry, impatiently())),
        addPatiently(async (text) => commands.add(text)),
      ])
    })

    expect(errors).toEqual([])
    expect(succeededPerSecond).toBeGreaterThan(goodputMin)
  }
  // The scenario starts the members itself, because it needs the handle of a to send commands.
  const noMembers = ''
  await withLedger(noMembers, scenario, narrowLinks)
})

test('a queued command is rejected when its signal is aborted, and is never applied', async () => {
  const backlogLength = 80

  const scenario = async (world: World, ledger: Ledger): Promise<void> => {
    ledger.start('b', 'abc')
    ledger.start('c', 'abc')

    const { outcome, entries } = await world.process('a', async () => {
      const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
      const { commands, queries } = await replicate({
        node: 'a',
        members,
        machine,
        data: 'data',
        insecure: true,
        create: today(),
      })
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
