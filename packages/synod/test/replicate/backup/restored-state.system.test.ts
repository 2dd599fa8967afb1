import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { collections, table } from '../../../src/api/index.ts'
import { reply } from '../../../src/machine/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../../src/replicate/index.ts'
import { crash } from '../../fixtures/replicate/crash.ts'
import { counter, LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { serveAtLevel2 } from '../../../../../verify/old-level.ts'

// What a restored member does with the old member's rejections, pending effects and time. A _recovery_,
// `backupFromDirectory`, makes a backup by replaying the log of a stopped member.
//
// An _effect_ is outside work that a command requests, with `reply(nextState, result, effects)`. It is pending until a
// member has passed it, with its ID, to the option `perform`.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

test('a recovery keeps a rejected command rejected, and pending effects are performed after a restore', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  // Each command also requests its number as an effect. The old member has no `perform`, so the effect stays pending.
  const machineWith = (apply: typeof counter.apply) => ({
    ...counter,
    apply: (total: number, add: number) => reply(apply(total, add), null, [add]),
  })

  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), machine: machineWith(counter.apply) })
  await old.propose(5)
  await expect(old.propose(-1)).rejects.toThrow('only grows')
  await crash(old, cluster.options('a', 'a', 'old').data)

  // This code would accept the -1, and make the total 4.
  const lenient = machineWith((total, add) => total + add)
  await backupFromDirectory({ data: cluster.options('a', 'a', 'old').data, machine: lenient }, file)

  const perform = vi.fn<(effect: number) => void>()
  const options = { ...cluster.options('b', 'b'), machine: lenient, perform }
  await restoreFromBackup(options, file)

  const restored = await cluster.start(options)
  expect(await restored.read()).toBe(5)
  // Only the accepted command has an effect: the number 5.
  await expect.poll(() => perform.mock.calls).toMatchObject([[5, { id: expect.any(Number) }]])
})

test('each restore of a backup from a lower level gives new effects unused IDs', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  // Each command also requests its number as an effect.
  const machine = { ...counter, apply: (total: number, add: number) => reply(total + add, null, [add]) }
  // The member has no `perform`, so its effect stays pending.
  const oldRelease = serveAtLevel2()
  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), machine })
  await old.propose(5)
  await old.backup(file)
  await old.close()
  oldRelease.mockRestore()

  const ids: number[] = []
  for (const directory of ['first', 'second']) {
    const perform = (_: number, { id }: { id: number }): void => void ids.push(id)
    const options = { ...cluster.options('a', 'a', directory), machine, perform }
    await restoreFromBackup(options, file)
    const restored = await cluster.start(options)
    await restored.propose(7)
    await expect.poll(() => restored.metrics().waitingEffects).toBe(0)
    await restored.close()
  }

  // Each member performs the backup's pending effect, and then its own. The old cluster may have used more IDs after
  // the backup was taken, so new IDs skip far ahead.
  const [pending, first = 0, pendingAgain, second = 0] = ids
  expect(pending).toBe(1)
  expect(pendingAgain).toBe(1)
  expect(first).toBeGreaterThan(1e15)
  expect(second).toBeGreaterThan(first)
  expect(second).toBeLessThan(Number.MAX_SAFE_INTEGER)
})

test('a restore resets a time that has run ahead', async () => {
  const cluster = await LocalCluster.create()
  // A command returns the cluster's time, which otherwise never goes back.
  const machine = collections({ unused: table() }, (_tables, _command: null, { now }) => now)
  const future = Date.UTC(2200, 0)
  const file = join(cluster.root, 'backup')
  const first = await cluster.start({ ...cluster.options('a', 'a'), machine })

  const clock = vi.spyOn(Date, 'now').mockReturnValue(future)
  onTestFinished(() => clock.mockRestore())
  expect(await first.propose(null)).toBe(future)
  clock.mockRestore()
  await first.backup(file)

  const options = { ...cluster.options('b', 'b'), machine }
  await restoreFromBackup(options, file)
  const restored = await cluster.start(options)
  expect(await restored.propose(null)).toBeLessThan(future)
})
