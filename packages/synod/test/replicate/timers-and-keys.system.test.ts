import { join } from 'node:path'
import { expect, test } from 'vitest'
import { collections, table, type CommandContext, type StorageMachine } from '../../src/api/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../src/replicate/index.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { crash } from '../fixtures/replicate/crash.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: idempotency keys, timers and events survive a restart and both kinds of backup. Method: one member on real
// files, with a folder for each case:
//
// - `old` is the original data directory.
// - `saved` is restored from a backup that the running member has written.
// - `recovered` is restored from a backup that was made from `old`, after a crash.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

/** Emits each command as an event. The command `tick` schedules itself again, so a timer is pending in every backup. */
function apply(_: unknown, command: string, { now, schedule, emit }: CommandContext): Date {
  if (command === 'tick') schedule('tick', now + 30, 'tick')
  emit(command)
  return new Date(now)
}

const kinds: [string, StorageMachine<unknown, string, Date>][] = [
  ['a database', sqlite({ migrations: ['CREATE TABLE jobs (id)'], apply })],
  ['collections', collections({ jobs: table() }, apply)],
]

test.each(kinds)('keys, timers and events are restored with %s', async (_kind, machine) => {
  const cluster = await LocalCluster.create()
  const optionsIn = (folder: string) => ({ ...cluster.options('a', 'a', folder), machine, snapshotEntries: 4 })
  const fileOf = (folder: string) => join(cluster.root, `${folder}.backup`)

  const old = await cluster.start(optionsIn('old'))
  // A position names a point in the stream of events. A subscription can begin after it.
  const initialPosition = await old.read((_, { position }) => position)
  const result = await old.propose('first', { key: 'k' })
  await old.propose('tick')
  await old.backup(fileOf('saved'))
  await old.propose('later')
  const positionAfterBackup = await old.read((_, { position }) => position)

  await crash(old, optionsIn('old').data)
  await backupFromDirectory(optionsIn('old'), fileOf('recovered'))
  for (const folder of ['saved', 'recovered']) await restoreFromBackup(optionsIn(folder), fileOf(folder))

  // The saved backup is started twice, so that its restored state also goes through a restart.
  for (const folder of ['old', 'saved', 'saved', 'recovered']) {
    const member = await cluster.start(optionsIn(folder))
    /** Returns the first event after this position, or else the next new event. */
    const nextEvent = async (after?: string) => (await member.subscribe({ after }).next()).value.event

    // The key is remembered, so the command returns its original result.
    expect(await member.propose('first', { key: 'k' })).toEqual(result)
    // The old events are still there, and the timer still produces new ones.
    expect(await nextEvent(initialPosition)).toBe('first')
    expect(await nextEvent()).toBe('tick')

    // The saved backup cannot know a position from after it was made. In the other folders, a tick follows it.
    const eventOrErrorCode = await nextEvent(positionAfterBackup).catch(({ detail }) => detail.code)
    expect(eventOrErrorCode).toBe(folder === 'saved' ? 'position-unknown' : 'tick')
    await member.close()
  }
})
