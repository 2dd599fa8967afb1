import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Subprocess } from '../../../../../scripts/subprocess.ts'
import { lockDirectory } from './directory-lock.ts'

// Only one process at a time can lock a data directory. Child processes compete for real locks. The lock is on the file
// `.lock`, and `.lock-owner` has the owner's PID for error messages.

let directory: string
let children: Subprocess[]
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-lock-'))
  children = []
})
afterEach(async () => {
  await Promise.all(children.map(async (child) => child.kill()))
  fs.rmSync(directory, { recursive: true })
})

/** Another process that tries to take the lock. It prints "locked" and keeps running, or prints the error and exits. */
const lockingProgram = `
  const { lockDirectory } = await import(process.argv[1])
  try {
    await lockDirectory(process.argv[2])
    console.log('locked')
    setInterval(() => {}, 1000)
  } catch (error) {
    console.log(error.message)
  }
`

/** Runs `lockingProgram` on the directory, and returns the first line that it prints. */
async function lockInChild(): Promise<{ process: Subprocess; output: string }> {
  const lockModule = new URL('directory-lock.ts', import.meta.url).href
  const child = new Subprocess(process.execPath, ['--input-type=module', '-e', lockingProgram, lockModule, directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  children.push(child)
  await child.said(/\n/)
  return { process: child, output: child.stdout.trim() }
}

test('a second process is refused, and the error names the owner and the directory', async () => {
  const first = await lockInChild()
  expect(first.output).toBe('locked')

  await expect(lockDirectory(directory)).rejects.toMatchObject({
    name: 'StartFailed',
    detail: { code: 'locked', directory, pid: first.process.child.pid },
  })

  const second = await lockInChild()
  expect(second.output).toContain(directory)
  expect(second.output).toContain(`process ${first.process.child.pid}`)
})

test('an owner that was killed with SIGKILL leaves nothing that has to be cleaned up', async () => {
  // The file stays, but the kernel has released the lock on it.
  const first = await lockInChild()
  await first.process.kill()
  expect(fs.readdirSync(directory)).toContain('.lock')

  const lock = await lockDirectory(directory)
  expect((await lockInChild()).output).toContain(`process ${process.pid}`)

  lock.release()
  expect((await lockInChild()).output).toBe('locked')
})

test('the PID of a dead owner may have been reused', async () => {
  const first = await lockInChild()
  await first.process.kill()
  // Pretend that the system has given the dead owner's PID to another live process.
  fs.writeFileSync(join(directory, '.lock-owner'), `${process.ppid}\n`)

  const lock = await lockDirectory(directory)
  expect(fs.readFileSync(join(directory, '.lock-owner'), 'utf8')).toBe(`${process.pid}\n`)
  lock.release()
})

test('of several that race for the lock of a dead owner, exactly one wins', async () => {
  const first = await lockInChild()
  await first.process.kill()

  const racers = await Promise.all(Array.from({ length: 4 }, lockInChild))

  expect(racers.filter((racer) => racer.output === 'locked').length).toBe(1)
  expect(racers.filter((racer) => racer.output.includes('is in use')).length).toBe(3)
})

test('one process cannot take the same directory twice, and the attempt does not drop its lock', async () => {
  const lock = await lockDirectory(directory)

  await expect(lockDirectory(directory)).rejects.toThrow(`in use by process ${process.pid}`)
  expect((await lockInChild()).output).toContain('is in use')

  lock.release()
})
