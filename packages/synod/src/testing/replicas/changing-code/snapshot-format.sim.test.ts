import { expect, test } from 'vitest'
import {
  allEngines,
  raft,
  simulateDeployments,
  waitForStop,
  type Replicas,
} from '../../../../test/fixtures/replicate/changing-code.ts'
import { reply, type Machine } from '../../../machine/index.ts'

// Members regularly compare checksums of their states. Two equal states must not look different only because their
// snapshots have different formats. `deploy(code, member)` kills a member and restarts it with that code.

/** The count of each item. */
type Stock = ReadonlyMap<string, number>
/** One item in a snapshot: a pair in the old format, and an object in the new one. */
type Piece = readonly [string, number] | { readonly item: string; readonly count: number }

/** A command sets the count of one of five items. `restore` reads both snapshot formats. */
const storedAsPairs: Machine<Stock, number, unknown, Piece> = {
  initial: () => new Map(),
  apply: (stock, count) => reply(new Map(stock).set(`item ${count % 5}`, count), null),
  // Iterating over a map yields its pairs.
  snapshot: (stock) => stock,
  restore: (pieces) => new Map(pieces.map((piece) => ('item' in piece ? [piece.item, piece.count] : piece))),
}

/** The same machine, except that it writes the new snapshot format. */
const storedAsObjects: typeof storedAsPairs = {
  ...storedAsPairs,
  snapshot: (stock) => [...stock].map(([item, count]) => ({ item, count })),
}

/** Proposes the commands 0, 1, 2 and so on, with a short pause after each. */
async function proposeSome(replicas: Replicas<Stock, number>, commandCount: number): Promise<void> {
  for (let command = 0; command < commandCount; command++) {
    await replicas.replica().propose(command)
    await replicas.sleep(50)
  }
}

test.each(allEngines)('a new snapshot format is rolled out one member at a time: $engine', async (setting) => {
  await simulateDeployments(storedAsPairs, setting, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    for (const [i, member] of replicas.members.entries()) {
      deploy(storedAsObjects, member)
      // Members compare their states after 4, 8, 16 and 32 commands. The total here reaches 6, 12, 24 and 48, so a
      // comparison follows every deployment.
      await proposeSome(replicas, 3 * 2 ** i)
    }

    // No member has stopped, and each has all five items.
    for (const member of replicas.members) expect((await replicas.replica(member).read()).size).toBe(5)
  })
})

test('a new snapshot format does not hide a state that differs', async () => {
  await simulateDeployments(storedAsPairs, raft, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    // Member c gets the new format together with a bug: it stores the count 4 instead of 9.
    deploy({ ...storedAsObjects, apply: (stock, count) => storedAsPairs.apply(stock, count === 9 ? 4 : count) }, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    await replicas.replica('a').propose(9)

    // A member does not resend a checksum that has timed out, so one comparison may be missed. Propose enough further
    // commands for several comparisons. These commands set another item, and so leave the difference in place.
    for (let i = 0; i < 30; i++) await replicas.replica('a').propose(0)

    expect(await stopMessage).toMatch(/its state at index \d+ differs from the majority’s/)
  })
})
