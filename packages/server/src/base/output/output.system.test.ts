import { execFileSync } from 'node:child_process'
import { closeSync, constants, existsSync, openSync, readFileSync, readSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { silent } from '../../../test/fixtures/one-node.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from '../../../test/fixtures/processes.ts'
import { createLogger } from '../../cli/start/logging.ts'
import { AuditFile, checkAuditFile } from '../../observe/request-log/audit-file.ts'

// Goal: the reader of a log cannot stall a member, and no gap in a log is hidden. Method: real FIFOs, and members
// whose standard output is a socket.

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
  const lines = await readUntil(reader, 'could not be written"}')

  const gapNotice = lines.pop()
  expect(gapNotice).toMatchObject({ dropped: 500 - lines.length })
  expect(lines.map(({ n }) => n)).toEqual([...lines.keys()])
})

test("the audit log's reader may start late, replace its FIFO, and be absent when the member stops", async () => {
  const path = createFifo()
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const errors: string[] = []
  checkAuditFile(path)
  const file = new AuditFile(path, { ...silent, error: (message) => void errors.push(message) })

  // The FIFO has no reader yet.
  file.append({ n: 1 })
  await advanceUntil(() => errors.length > 0)
  expect(await readUntil(openReader(path), '}')).toEqual([{ n: 1 }])

  // The reader replaces the FIFO while a record waits.
  rmSync(path)
  file.append({ n: 2 })
  await vi.advanceTimersByTimeAsync(1000)
  execFileSync('mkfifo', [path])
  expect(await readUntil(openReader(path), '}')).toEqual([{ n: 2 }])

  // Nobody reads when the file is closed, so closing gives up after three seconds.
  file.append({ n: 3 })
  await Promise.all([file.close(), vi.advanceTimersByTimeAsync(3000)])

  expect(errors[0]).toContain('cannot write the audit log')
  expect(errors.at(-1)).toContain('are lost')
  await expect.poll(() => vi.getTimerCount()).toBe(0)
})

/** Starts `synod start` as a process, and waits until it serves. `member.said` waits for a pattern in its output. */
async function startMember(...flags: string[]): Promise<{ member: Running; port: number }> {
  const port = await freePorts(2)
  const urls = [
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--initial-cluster=default=http://127.0.0.1:${port + 1}`,
  ]
  const member = synod(['start', `--data-dir=${newPath()}`, ...urls, ...flags])
  onTestFinished(async () => {
    member.child.stdout?.resume()
    await member.kill()
  })
  await member.said(/elected leader/)
  await member.said(/serves clients/)
  return { member, port }
}

test('SIGUSR1 reopens the log file, and starts no debugger', async () => {
  const path = newPath()
  const { member } = await startMember(`--log-outputs=stderr,${path}`)

  renameSync(path, `${path}.1`)
  member.signal('SIGUSR1')
  await expect.poll(() => existsSync(path)).toBe(true)

  member.signal('SIGTERM')
  expect(await member.ended()).toMatchObject({ code: 0, stderr: expect.not.stringMatching(/debugger|inspector/i) })
  expect(readFileSync(path, 'utf8')).toContain('"stopped"')
})

test('both logs share standard output, and the member serves and stops while nobody reads it', async () => {
  const { member, port } = await startMember('--log-outputs=stdout,stderr', '--audit-log-file=/dev/stdout')
  // The puts of one transaction. Their long keys make a large audit record.
  const success = Array.from({ length: 128 }, (_, i) => ({ requestPut: { key: btoa(String(i).padEnd(1000)) } }))

  /**
   * Stops reading standard output, fills it with the audit records of ten transactions, and checks that the member
   * still serves. A compaction at `revision` then gives the other log a line, which also goes to standard error.
   */
  const stall = async (revision: number): Promise<void> => {
    member.child.stdout?.pause()
    for (let i = 0; i < 10; i++)
      expect((await askHttp(port, 'POST', '/v3/kv/txn', JSON.stringify({ success }))).status).toBe(200)
    await askHttp(port, 'POST', '/v3/kv/compaction', JSON.stringify({ revision }))
    await member.said(new RegExp(`history before revision ${revision}`))
  }

  // When reading resumes, the lines of both logs are whole and complete.
  await stall(2)
  member.child.stdout?.resume()
  await member.said(/KV\/Compact","upTo":2,"outcome/)
  const lines = member.stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as object)
  expect(lines.filter((line) => 'outcome' in line && 'operations' in line)).toHaveLength(10)

  // The member stops although nobody reads, and says that records are lost.
  await stall(3)
  member.signal('SIGTERM')
  expect(await member.ended()).toMatchObject({ code: 0, stderr: expect.stringContaining('/dev/stdout are lost') })
})
