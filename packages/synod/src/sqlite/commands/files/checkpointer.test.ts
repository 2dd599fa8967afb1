import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { Checkpointer } from './checkpointer.ts'
import type { OpenFiles } from '../../files/open-files.ts'

// Goal: however a checkpoint ends, the commands that wait for it are woken. A checkpoint copies SQLite's write-ahead log
// into the database, on a worker thread. Method: a stand-in for the open files always reports one page to copy.

/**
 * Starts a checkpoint of this file, and registers `wake` for its end. That mock returns whether the checkpointer is still
 * busy when it is called.
 */
function startCheckpoint(name: string) {
  const files = { path: join(folder(), name), walState: () => ({ frames: 1, copied: 0 }) }
  const checkpointer = new Checkpointer(files as OpenFiles)
  onTestFinished(() => checkpointer.close())

  checkpointer.request()
  const wake = vi.fn<() => boolean>(() => checkpointer.isBusy)
  checkpointer.whenIdle(wake)
  return { checkpointer, wake }
}

test.each([
  { outcome: 'completes', name: 'state.sqlite' },
  { outcome: 'fails', name: 'missing/state.sqlite' },
])('a checkpoint that $outcome wakes the member', async ({ name }) => {
  const { checkpointer, wake } = startCheckpoint(name)

  await expect.poll(() => wake, { timeout: 20_000 }).toHaveReturnedWith(false)

  // Once it is idle, a new waiter is woken at once.
  checkpointer.whenIdle(wake)
  expect(wake).toHaveBeenCalledTimes(2)
})

test('a checkpoint that is cancelled wakes the member', () => {
  const { checkpointer, wake } = startCheckpoint('state.sqlite')

  checkpointer.close()

  expect(wake).toHaveReturnedWith(false)
})
