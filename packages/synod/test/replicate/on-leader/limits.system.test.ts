import { expect, test } from 'vitest'
import { sqlite } from '../../../src/api/sqlite.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'

// With `execution: 'leader'`, a command's writes and result go into one log entry. These tests check the size limit
// that follows, and that a misplaced option is refused.
//
// `cluster.options(node, members)` gives the options of member `node`, in a cluster with one member for each letter of
// `members`.

test('the option is refused where it would be ignored', async () => {
  const cluster = await LocalCluster.create()
  const options = cluster.options('a', 'a')
  const misplaced = { execution: 'leader' }

  const besideMachine = cluster.start({ ...options, ...misplaced })
  const inPlainMachine = cluster.start({ ...options, machine: { ...options.machine, ...misplaced } })

  await expect(besideMachine).rejects.toThrow('belongs beside `commands`')
  await expect(inPlainMachine).rejects.toThrow('belongs beside `commands`')
})

/** The most bytes that the writes and the result of one command may have. */
const limit = 19 * 2 ** 20

test('a command that exceeds a log entry is rejected, and one just below the limit works', async () => {
  const machine = sqlite({
    execution: 'leader',
    migrations: ['CREATE TABLE texts (text TEXT)'],
    commands: {
      write: (db, length: number) => db.prepare('INSERT INTO texts VALUES (?)').run('x'.repeat(length)).changes,
      read: (_, length: number) => 'é'.repeat(length),
    },
    queries: { lengths: (db) => db.prepare('SELECT length(text) AS length FROM texts').all() },
  })
  const cluster = await LocalCluster.create()
  const optionsOf = (name: string) => ({
    ...cluster.options(name, 'ab'),
    machine,
    electionTimeout: 2000,
    timeout: 100_000,
  })
  const members = await Promise.all(['a', 'b'].map(async (name) => cluster.start(optionsOf(name))))

  // Wait until there is a leader, and then call the other member, so that each command is forwarded.
  for (const member of members) await member.read()
  const { commands, queries } = members.find(({ leads }) => !leads) ?? expect.unreachable()
  const tooLarge = {
    name: 'Rejected',
    detail: { errorCode: 'too-large' },
    message: expect.stringContaining('split the work into several commands'),
  }

  await expect(commands.write(limit)).rejects.toMatchObject(tooLarge)
  // Each `é` takes two bytes.
  await expect(commands.read(limit / 2)).rejects.toMatchObject(tooLarge)
  await commands.write(limit - 100)

  expect(await queries.lengths()).toEqual([{ length: limit - 100 }])
}, 120_000)
