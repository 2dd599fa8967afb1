import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silent } from '../../../test/fixtures/one-node.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { createLogger } from '../../cli/start/logging.ts'
import { AuditFile, checkAuditFile } from '../../observe/request-log/audit-file.ts'
import { PathSink } from './sinks.ts'

// Goal: a log can be a FIFO whose reader is slow or absent, and no gap in the log is hidden. Method: real FIFOs.

/** A path that does not exist yet, in a folder that is removed when the test ends. */
function newPath(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return join(folder.path, 'new')
}

function createFifo(path = newPath()): string {
  execFileSync('mkfifo', [path])
  return path
}

const openReader = (path: string): number => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)

/** Returns 0 if the writer has not written anything yet. */
function readAvailable(reader: number, buffer: Buffer): number {
  try {
    return readSync(reader, buffer)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0
    throw error
  }
}

/** Advances the fake clock until the condition holds. Files are opened and written in real time. */
async function advanceUntil(holds: () => boolean): Promise<void> {
  while (!holds()) await vi.advanceTimersByTimeAsync(100)
}

/** Reads JSON lines up to the one that ends with `end`, and closes the reader. */
async function readUntil(reader: number, end: string): Promise<Record<string, unknown>[]> {
  const buffer = Buffer.alloc(65_536)
  let text = ''
  while (!text.endsWith(`${end}\n`)) {
    await (vi.isFakeTimers() ? vi.advanceTimersByTimeAsync(500) : sleep(5))
    text += buffer.toString('utf8', 0, readAvailable(reader, buffer))
  }
  closeSync(reader)
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>)
}

test('a stalled reader later gets whole lines in order, and the number of dropped ones', async () => {
  const path = createFifo()
  const reader = openReader(path)
  const log = createLogger('info', 'json', { outputs: path })

  // 2 MB of lines are more than the FIFO and the log's queue of 1 MiB can hold, and nobody reads meanwhile.
  for (let n = 0; n < 500; n++) log.info('x'.repeat(4096), { n })
  const endOfGapNotice = 'could not be written"}'
  const lines = await readUntil(reader, endOfGapNotice)

  const gapNotice = lines.pop()
  expect(gapNotice).toMatchObject({ dropped: 500 - lines.length })
  expect(lines.map(({ n }) => n)).toEqual([...lines.keys()])
})

/** Returns an audit log on the FIFO, with a fake clock, and the errors that it logs. */
function openAuditLog(path: string): { file: AuditFile; errors: string[] } {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())

  const errors: string[] = []
  checkAuditFile(path)
  const file = new AuditFile(path, { ...silent, error: (message) => void errors.push(message) })
  return { file, errors }
}

test("the audit log's reader may start late, and replace its FIFO", async () => {
  const path = createFifo()
  const { file, errors } = openAuditLog(path)

  // The FIFO has no reader yet.
  file.append({ n: 1 })
  await advanceUntil(() => errors.length > 0)
  expect(errors[0]).toContain('cannot write the audit log')
  expect(await readUntil(openReader(path), '}')).toEqual([{ n: 1 }])

  // The reader replaces the FIFO while a record waits.
  rmSync(path)
  file.append({ n: 2 })
  await vi.advanceTimersByTimeAsync(1000)
  createFifo(path)
  expect(await readUntil(openReader(path), '}')).toEqual([{ n: 2 }])

  await file.close()
})

test('an audit log without a reader can be closed, reports the loss, and stops retrying', async () => {
  const path = createFifo()
  const { file, errors } = openAuditLog(path)
  await file.flush()
  file.append({ n: 1 })

  // Closing gives up after three seconds.
  await Promise.all([file.close(), vi.advanceTimersByTimeAsync(3000)])
  expect(errors.at(-1)).toContain('are lost')

  // The number of fake timers would not show a retry, because it includes those of other test files in this process.
  // So watch for the retry's effects: another write to this FIFO, or another failure.
  using write = vi.spyOn(PathSink.prototype, 'write')
  const { failures } = file
  for (let second = 0; second < 20; second++) await vi.advanceTimersByTimeAsync(1000)
  expect(write.mock.contexts).not.toContainEqual(expect.objectContaining({ path }))
  expect(file.failures).toBe(failures)
})
