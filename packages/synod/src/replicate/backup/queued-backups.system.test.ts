import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { oneTableMachine } from '../../../test/fixtures/replicate/table-storage.ts'
import type { SnapshotSource } from '../../core/index.ts'
import { queuedBackups } from './queued-backups.ts'

// The members of a process write one backup at a time, so that a hanging mount blocks only one thread of the pool.
// `write(file, open, signal)` calls `open` for the state to back up once it is that backup's turn.

function emptyState(): SnapshotSource {
  return standaloneMachine(oneTableMachine).backup()
}

test('a backup waits for one that hangs, unless it is aborted or goes to the data directory', async () => {
  const root = mkdtempSync(join(tmpdir(), 'synod-queued-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const data = join(root, 'data')
  mkdirSync(data)
  const write = queuedBackups(data)

  // The first backup hangs, and two more queue behind it.
  const hanging = Promise.withResolvers<SnapshotSource>()
  const first = write(join(root, 'first'), async () => hanging.promise)
  const openSecond = vi.fn<() => Promise<SnapshotSource>>().mockResolvedValue(emptyState())
  const second = write(join(root, 'second'), openSecond)
  const aborting = new AbortController()
  const third = write(join(root, 'third'), async () => emptyState(), aborting.signal)

  // A backup to the data directory skips the queue, and an aborted one leaves it.
  await write(join(data, 'outgoing'), async () => emptyState())
  aborting.abort(new Error('no longer wanted'))
  await expect(third).rejects.toThrow('no longer wanted')

  expect(openSecond).not.toHaveBeenCalled()

  hanging.resolve(emptyState())
  await Promise.all([first, second])
})
