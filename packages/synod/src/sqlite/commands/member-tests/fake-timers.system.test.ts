import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { machine, migrations, numbersOf, prepareCluster } from '../../../../test/fixtures/sqlite/numbers-cluster.ts'
import { replicate } from '../../../replicate/index.ts'
import { sqlite } from '../../index.ts'

// Goal: a member copes with the fake timers of a user's tests, or says why it cannot. `start('a', 'a')` starts a
// single member on real files. `migrations` creates the table `t`, and `numbersOf` reads its column `n`.

test('a member refuses fake timers that stand still', async () => {
  const { root, addressOf } = await prepareCluster()
  onTestFinished(() => void vi.useRealTimers())

  vi.useFakeTimers()
  await expect(
    replicate({ node: 'a', data: join(root, 'a'), members: { a: addressOf('a') }, machine }),
  ).rejects.toThrow('fake timers have stopped them')
})

test('a member works with a fake date', async () => {
  const { start } = await prepareCluster()
  onTestFinished(() => void vi.useRealTimers())
  vi.useFakeTimers({ toFake: ['Date'] })

  const fifteenMinutes = 900_000
  // The command -1 schedules the command 1 for 15 minutes later, and that command inserts the row.
  const delayed = sqlite({
    migrations,
    apply: (db, n: number, { now, schedule }) =>
      n < 0 ? schedule('later', now + fifteenMinutes, -n) : db.prepare('INSERT INTO t (n) VALUES (?)').run(n),
  })
  const member = await start('a', 'a', { machine: delayed })
  await member.propose(-1)
  vi.setSystemTime(Date.now() + fifteenMinutes)

  await expect.poll(async () => numbersOf(member), { timeout: 20_000 }).toEqual([1])
})
