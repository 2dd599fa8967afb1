import childProcess, { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { lockDirectory } from './directory-lock.ts'

// Checks that only one process at a time can lock a data directory. Child processes compete for real locks, and mocks
// stand in for the runtimes and systems that lock in other ways.
//
// Node.js has no call that locks a file, so there are substitutes. SQLite can lock the file `.lock`. On Linux, the
// `flock` program can lock the file `.lock-owner`, which also has the owner's PID for error messages. A process takes
// both locks if it can.

let directory: string
let children: ChildProcess[]
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-lock-'))
  children = []
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all(children.map(kill))
  fs.rmSync(directory, { recursive: true })
})

/** Another process that tries to take the lock. It prints "locked" and keeps running, or prints the error and exits. */
const program = `
  const { lockDirectory } = await import(process.argv[1])
  try {
    await lockDirectory(process.argv[2])
    console.log('locked')
    setInterval(() => {}, 1000)
  } catch (error) {
    console.log(error.message)
  }
`

async function lockInChild(): Promise<{ process: ChildProcess; output: string }> {
  const lockModule = new URL('directory-lock.ts', import.meta.url).href
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, lockModule, directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  children.push(child)
  const [chunk] = (await once(child.stdout, 'data')) as [Buffer]
  return { process: child, output: chunk.toString().trim() }
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  child.kill('SIGKILL')
  await once(child, 'exit')
}

test('a second process is refused, and the error names the owner and the directory', async () => {
  const first = await lockInChild()
  expect(first.output).toBe('locked')

  await expect(lockDirectory(directory)).rejects.toMatchObject({
    name: 'StartFailed',
    detail: { code: 'locked', directory, pid: first.process.pid },
  })

  const second = await lockInChild()
  expect(second.output).toContain(directory)
  expect(second.output).toContain(`process ${first.process.pid}`)
})

test('an owner that was killed with SIGKILL leaves nothing that has to be cleaned up', async () => {
  // The file stays, but the kernel has released the lock on it.
  const first = await lockInChild()
  await kill(first.process)
  expect(fs.readdirSync(directory)).toContain('.lock')

  const lock = await lockDirectory(directory)
  expect((await lockInChild()).output).toContain(`process ${process.pid}`)

  lock.release()
  expect((await lockInChild()).output).toBe('locked')
})

test('the PID of a dead owner may have been reused', async () => {
  const first = await lockInChild()
  await kill(first.process)
  // Pretend that the system has given the dead owner's PID to another live process.
  fs.writeFileSync(join(directory, '.lock-owner'), `${process.ppid}\n`)

  const lock = await lockDirectory(directory)
  expect(fs.readFileSync(join(directory, '.lock-owner'), 'utf8')).toBe(`${process.pid}\n`)
  lock.release()
})

test('of several that race for the lock of a dead owner, exactly one wins', async () => {
  const first = await lockInChild()
  await kill(first.process)

  const racers = await Promise.all(Array.from({ length: 4 }, lockInChild))

  expect(racers.filter((racer) => racer.output === 'locked').length).toBe(1)
  expect(racers.filter((racer) => racer.output.includes('is in use')).length).toBe(3)
})

test('one process cannot take the same directory twice, and the attempt does not drop its lock', async () => {
  const lock = await lockDirectory(directory)

  await expect(lockDirectory(directory)).rejects.toThrow(`in use by process ${process.pid}`)
  expect((await lockInChild()).output).toContain('is in use')

  // Releasing twice does no harm.
  lock.release()
  lock.release()
  const again = await lockDirectory(directory)
  again.release()
})

test('a foreign file with the name of the lock is left alone and reported', async () => {
  fs.writeFileSync(join(directory, '.lock'), 'this is no lock, and longer than a hundred bytes. '.repeat(4))

  await expect(lockDirectory(directory)).rejects.toThrow(/\.lock is not empty: remove it/u)
  expect(fs.readFileSync(join(directory, '.lock'), 'utf8')).toContain('no lock')
})

test('other users cannot access the lock files', async () => {
  const lock = await lockDirectory(directory)

  const groupAndOthers = 0o077
  for (const name of fs.readdirSync(directory))
    expect(fs.statSync(join(directory, name)).mode & groupAndOthers, name).toBe(0)
  lock.release()
})

test('a directory that does not exist is refused with its name', async () => {
  await expect(lockDirectory(join(directory, 'missing'))).rejects.toThrow(join(directory, 'missing'))
})

test('the SQLite warning of Node.js 22 is suppressed, and no other', async () => {
  const sqlite = process.getBuiltinModule('node:sqlite')
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const loaded = vi.spyOn(process, 'getBuiltinModule').mockImplementation(() => {
    process.emitWarning('SQLite is an experimental feature and might change at any time', 'ExperimentalWarning')
    process.emitWarning('something else', 'ExperimentalWarning')
    return sqlite
  })

  const lock = await lockDirectory(directory)
  lock.release()
  // Once SQLite is loaded, nothing is suppressed any more.
  process.emitWarning('SQLite is an experimental feature, said later')

  const warnings = warned.mock.calls.map(([warning]) => warning)
  warned.mockRestore()
  loaded.mockRestore()

  expect(warnings).toEqual(['something else', 'SQLite is an experimental feature, said later'])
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
  /** For each kind of lock, a function that hides the other kind. */
  const leaveOnly = { both: () => {}, flock: withoutSqlite, SQLite: withoutFlock }
  const lockWith = async (kind: keyof typeof leaveOnly): ReturnType<typeof lockDirectory> => {
    leaveOnly[kind]()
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

// Each case has the platform, its flag for an `open` that locks, and its error for a file that is already locked.
test.each([
  ['darwin', 0x20, 'EAGAIN'],
  ['win32', 0x1000_0000, 'EBUSY'],
] as const)('on %s without SQLite, the file is locked as it is opened', async (platform, exclusiveFlag, code) => {
  withoutSqlite()
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  const open = fs.openSync
  let isLocked = false
  vi.spyOn(fs, 'openSync').mockImplementation((path, flags, mode) => {
    if (typeof flags !== 'number' || (flags & exclusiveFlag) === 0) return open(path, flags, mode)
    if (isLocked) throw Object.assign(new Error(code), { code })
    isLocked = true
    return open(path, 'r')
  })

  const lock = await lockDirectory(directory)
  await expect(lockDirectory(directory)).rejects.toMatchObject({ detail: { code: 'locked', pid: process.pid } })
  lock.release()
})
