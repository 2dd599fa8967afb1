import { readdirSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { repairFromPeers } from '../../src/api/index.ts'
import { Snapshots } from '../../src/member/snapshots/snapshots.ts'
import { useSmallPbftWindow } from '../../../../verify/small-pbft-window.ts'
import { prepareCluster } from '../fixtures/replicate/diverging-cluster.ts'

// Goal: a diverged member stays out until it is repaired, and an operator can choose a state if no majority agrees.
// Method: members on real files add up numbers. To make them diverge, the command 'local' adds a number that each
// member has for itself. So `start('c', 20)` starts a member c on which 'local' adds 20, and `options('c', 20)` gives its
// options. `totalIn(directory)` returns the total that is stored in a data directory.

/** The amount for 'local' where only a member's directory matters, and no command is applied. */
const anyAmount = 0

/** Returns a log that discards everything but the errors, which go to a mock. */
function logWithErrorSpy() {
  const ignore = (): undefined => undefined
  return { debug: ignore, info: ignore, warn: ignore, error: vi.fn<() => void>() }
}

const repairs = [
  { kind: 'plain', engine: 'raft', snapshotEntries: 1000 },
  { kind: 'sqlite', engine: 'raft', snapshotEntries: 4 },
  { kind: 'sqlite', engine: 'multi-paxos', snapshotEntries: 1000 },
  { kind: 'collections', engine: 'pbft', snapshotEntries: 1000 },
] as const

test.each(repairs)(
  '$kind, $engine: a diverged member stays out until it is repaired',
  async ({ kind, engine, snapshotEntries }) => {
    useSmallPbftWindow()
    const { options, start, totalIn } = await prepareCluster(kind, engine, snapshotEntries)
    const [a, c] = await Promise.all([
      start('a', 10),
      start('c', 20),
      start('b', 10),
      engine === 'pbft' && start('d', 10),
    ])

    // Member c adds 20 where the others add 10.
    await c.propose(1)
    await c.propose('local')
    expect(await c.closed).toMatchObject({ code: 'diverged' })

    // Its state is already wrong, so correct code does not get it back in. The others continue without it.
    await expect(start('c', 10)).rejects.toMatchObject({
      code: 'diverged',
      message: expect.stringMatching(/differs from the majority.*repairFromPeers/),
    })
    await a.propose(100)

    const keptDirectory = await repairFromPeers(options('c', 10))

    // The repaired member gets a snapshot, so it is correct even if its 'local' still adds 20. But PBFT takes snapshots
    // only at its checkpoints, so there the member may have to apply the command again.
    const amountAfterRepair = engine === 'pbft' ? 10 : 20
    const log = logWithErrorSpy()
    const repaired = await start('c', amountAfterRepair, { log })
    expect(log.error).not.toHaveBeenCalled()

    // The command 0 returns the total: 1 + 10 + 100.
    expect(await repaired.propose(0)).toBe(111)
    await repaired.close()
    // A file of this name marks a repair that has not ended.
    expect(readdirSync(options('c', 10).data)).not.toContain('repairing')

    const restarted = await start('c', 10)
    expect(await restarted.propose(0)).toBe(111)

    // The repair has kept the diverged state aside: 1 + 20.
    expect(await totalIn(keptDirectory)).toBe(21)
  },
)

for (const kind of ['collections', 'sqlite'] as const) {
  test(`${kind}: without a majority, a repair is refused and one state can be chosen`, async () => {
    const { options, start, totalIn } = await prepareCluster(kind, 'raft')
    const all = await Promise.all([start('a', 10), start('b', 20), start('c', 30)])

    await all[0].propose('local')
    for (const member of all) expect((await member.closed)?.message).toContain('no majority')

    const { data } = options('b', anyAmount)
    const before = readdirSync(data)
    await expect(repairFromPeers(options('b', anyAmount))).rejects.toThrow('a repair needs a quorum')
    expect(readdirSync(data)).toEqual(before)

    // Instead, the operator can restore a cluster from the directory of any one member.
    expect(await totalIn(data)).toBe(20)
  })
}

test('a diverged database is kept with the commands that were not saved yet', async () => {
  // Keep the members from saving their databases periodically.
  const periodicSave = vi.spyOn(Snapshots.prototype, 'saveStored').mockReturnValue()
  onTestFinished(() => periodicSave.mockRestore())
  const { options, start, totalIn } = await prepareCluster('sqlite', 'raft')
  const [c] = await Promise.all([start('c', 20), start('a', 10), start('b', 10)])

  await c.propose('local')
  expect(await c.closed).toMatchObject({ code: 'diverged' })

  expect(await totalIn(options('c', anyAmount).data)).toBe(20)
})

test('a member that has just diverged does not replace a good backup', async () => {
  const { start, backupFile } = await prepareCluster('collections', 'raft')
  const [a, c] = await Promise.all([start('a', 10), start('c', 20), start('b', 10)])
  for (let i = 0; i < 4; i++) await c.propose(1)
  await c.backup(backupFile)
  const good = readFileSync(backupFile)

  await c.propose('local')
  await expect(c.backup(backupFile)).rejects.toThrow(/this member has stopped/)
  expect(readFileSync(backupFile)).toEqual(good)

  await a.backup(backupFile)
  expect(readFileSync(backupFile)).not.toEqual(good)
})
