import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { collections, table } from '../../machine/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: a cluster moves from an immutable state to tables under faults, without losing or repeating a command. Method:
// each command counts its own ID, and every fifth one throws after it has written.

interface Command {
  readonly id: number
  readonly add: bigint
}

/** The code before the upgrade. Its immutable state is the list of the applied commands' IDs. */
const previous = {
  initial: (): readonly number[] => [],
  apply(ids: readonly number[], { id }: Command) {
    if (id % 5 === 0) throw new RangeError('refused')
    return [...ids, id]
  },
}

/** The code after the upgrade, which has a count for each ID. */
const machine = collections(
  { counts: table<number, bigint>() },
  ({ counts }, { id, add }: Command) => {
    counts.set(id, (counts.get(id) ?? 0n) + add)
    if (id % 5 === 0) throw new RangeError('refused')
    return counts.get(id)
  },
  {
    previous,
    migrate({ counts }, ids) {
      for (const id of ids) counts.set(id, (counts.get(id) ?? 0n) + 1n)
    },
  },
)

const raft = { engine: 'raft', seeds: 1 } as const
const pbft = { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 } as const

test.each([raft, pbft])('an upgrade to tables applies each command once: $engine', async (setting) => {
  await simulateReplicas({ machine, upgradeFrom: previous, ...setting }, async (replicas) => {
    // The count that each command must end with: 1, or undefined if it was rejected. Unknown outcomes are left out.
    const expected = new Map<number, bigint | undefined>()
    const notUpgraded = [...replicas.members]

    for (let id = 1; id <= 20; id++) {
      // Before every third command, one more member gets the new code.
      const member = id % 3 === 0 ? notUpgraded.shift() : undefined
      if (member !== undefined) replicas.deploy(member)
      try {
        await replicas.replica().propose({ id, add: 1n })
        expected.set(id, 1n)
      } catch (error) {
        if (error instanceof Rejected) expected.set(id, undefined)
        else if (!(error instanceof Unknown)) throw error
      }
    }

    await replicas.heal()
    for (const member of replicas.members) {
      const counts = await replicas.replica(member).read((state) => new Map('counts' in state ? state.counts : []))
      for (const [id, count] of expected) expect(counts.get(id), `the count of command ${id}`).toBe(count)
      // No command was applied twice, not even one whose outcome is unknown.
      expect(new Set(counts.values())).toEqual(new Set([1n]))
    }
  })
})
