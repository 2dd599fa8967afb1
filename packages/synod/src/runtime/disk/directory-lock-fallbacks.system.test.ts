import childProcess from 'node:child_process'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { lockDirectory } from './directory-lock.ts'

// Node.js has no call that locks a file, so a directory is locked with whatever the system offers: SQLite locks the file
// `.lock`, and on Linux the `flock` program locks `.lock-owner`. A process takes both locks if it can. These tests hide
// one or both with mocks, and check that processes still exclude each other.

let directory: string
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-lock-'))
})
afterEach(() => {
  vi.restoreAllMocks()
  fs.rmSync(directory, { recursive: true })
})

/** Hides SQLite, which Node.js 20 lacks, until the mocks are restored. */
function withoutSqlite(): void {
  vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined)
}

/** Hides the `flock` program, as in an image without util-linux. The lock is then SQLite's alone. */
function withoutFlock(): void {
  // The result of running a program that does not exist.
  const missing = childProcess.spawnSync(join(directory, 'flock'))
  vi.spyOn(childProcess, 'spawnSync').mockReturnValue(missing)
}

describe.runIf(process.platform === 'linux')('on Linux', () => {
  const kinds = ['both', 'flock', 'SQLite'] as const

  /** Locks the directory as a process would that has only this kind of lock, or both kinds. */
  const lockWith = async (kind: (typeof kinds)[number]): ReturnType<typeof lockDirectory> => {
    if (kind === 'flock') withoutSqlite()
    if (kind === 'SQLite') withoutFlock()
    return lockDirectory(directory).finally(() => vi.restoreAllMocks())
  }

  test.each(kinds.flatMap((first) => kinds.map((second) => [first, second] as const)))(
    'a holder that locks with %s keeps out one that locks with %s, until it releases the lock',
    async (first, second) => {
      const lock = await lockWith(first)
      await expect(lockWith(second)).rejects.toMatchObject({ name: 'StartFailed' })

      lock.release()
      const next = await lockWith(second)
      next.release()
    },
  )

  test.each(['both', 'flock'] as const)(
    'after a crash on Node.js 20, locking with %s needs no cleanup',
    async (kind) => {
      // A process with only `flock` writes a notice into `.lock`, so that SQLite cannot use the file. Releasing the
      // lock removes the notice. Put it back, as a process that was killed would have left it.
      const lock = await lockWith('flock')
      const leftover = fs.readFileSync(join(directory, '.lock'))
      lock.release()
      fs.writeFileSync(join(directory, '.lock'), leftover)

      const next = await lockWith(kind)
      next.release()

      expect(fs.readFileSync(join(directory, '.lock'), 'utf8')).toBe('')
    },
  )

  test('without SQLite and flock, the error says what to install', async () => {
    withoutSqlite()
    withoutFlock()
    await expect(lockDirectory(directory)).rejects.toThrow('Install util-linux, or use Node.js 22.13 or newer')
  })
})

// `exclusiveFlag` makes `open` lock the file on that platform, and `busyCode` is its error if the file is locked.
test.each([
  { platform: 'darwin', exclusiveFlag: 0x20, busyCode: 'EAGAIN' },
  { platform: 'win32', exclusiveFlag: 0x1000_0000, busyCode: 'EBUSY' },
] as const)('on $platform without SQLite, `open` locks the file', async ({ platform, exclusiveFlag, busyCode }) => {
  withoutSqlite()
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  // Imitate the platform: only the first `open` with the flag succeeds.
  const open = fs.openSync
  let isLocked = false
  vi.spyOn(fs, 'openSync').mockImplementation((path, flags, mode) => {
    if (typeof flags !== 'number' || (flags & exclusiveFlag) === 0) return open(path, flags, mode)
    if (isLocked) throw Object.assign(new Error(busyCode), { code: busyCode })
    isLocked = true
    return open(path, 'r')
  })

  const lock = await lockDirectory(directory)
  await expect(lockDirectory(directory)).rejects.toMatchObject({ detail: { code: 'locked', pid: process.pid } })
  lock.release()
})
