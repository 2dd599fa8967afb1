import { getRandomValues, randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { collections, reply, table } from '../../machine/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// All members see the same time and random values in a command, and one wrong clock does no lasting harm.
//
// The simulation begins on 1 January 2030. `replicas.replica()` without a name returns any running member, and
// `deploy(member)` restarts one. `upgrade()` moves the cluster from the code `upgradeFrom` to `machine`.

/** One run without random faults. */
const calm = { seeds: 1, disturbances: false }
const engines = [
  { engine: 'raft' },
  { engine: 'multi-paxos' },
  { engine: 'pbft', members: ['a', 'b', 'c', 'd'] },
] as const

/** Returns text from every source of time and randomness that a state machine might use by mistake. */
function ambientValues(): string {
  const bytes = [randomBytes(4), getRandomValues(new Uint8Array(4)), randomFillSync(new Uint16Array(4), 1, 2)]
  const web = [crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(1))]
  return [Date.now(), new Date().toISOString(), Math.random(), randomUUID(), randomInt(1e9), bytes, web].join()
}

test.each(engines)(
  'the clock and random functions agree in commands, migrations and replays: $engine',
  async (setting) => {
    const previous = { initial: (): string[] => [], apply: (all: string[]) => reply([...all, ambientValues()], null) }
    const machine = versioned({ ...previous, version: 1, previous, migrate: (all) => [...all, ambientValues()] })
    await simulateReplicas({ ...calm, ...setting, machine, upgradeFrom: previous }, async (replicas) => {
      await Promise.all([1, 2].map(async (command) => replicas.replica('a').propose(command)))
      const before = await replicas.replica().read()

      await replicas.upgrade()
      await replicas.replica().propose(3)

      const all = await replicas.replica().read()
      expect(all.slice(0, 2)).toEqual(before)
      // The three commands and the migration each saw other values, and the simulated date.
      expect(new Set(all).size).toBe(4)
      for (const entry of all) expect(entry).toContain('2030-01-01')
      for (const member of replicas.members) expect(await replicas.replica(member).read()).toEqual(all)
    })
  },
)

const year = 365 * 86_400_000
/** Each command returns its `now`, as the milliseconds since the simulation began. */
const timed = collections({ unused: table() }, (_tables, _command: null, { now }) => now - Date.UTC(2030, 0, 1))

test.each(engines)('one wrong clock neither moves nor stops the time: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: timed }, async (replicas) => {
    let last = 0
    /** Makes the clock of `wrong` off by `skew`, and checks that a command's time still advances, but not by much. */
    const proposeWithSkew = async ({
      wrong,
      skew,
      proposer,
    }: {
      wrong: string
      skew: number
      proposer: string
    }): Promise<void> => {
      replicas.skewClock(wrong, skew)
      await replicas.sleep(500)
      const now = await replicas.replica(proposer).propose(null)
      expect(now).toBeGreaterThan(last)
      // Less than ten minutes have passed, so the skew of a year has had no effect.
      expect(now).toBeLessThan(600_000)
      last = now
    }

    for (const member of replicas.members)
      for (const skew of [year, -year, 0]) await proposeWithSkew({ wrong: member, skew, proposer: member })

    // The same holds with one member down, and right after another has restarted.
    replicas.crash('c')
    for (const skew of [year, -year]) {
      replicas.deploy('b')
      for (const proposer of ['a', 'b']) await proposeWithSkew({ wrong: 'a', skew, proposer })
    }
  })
})
