import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { bundledLibraryFlags } from '../scripts/bundled-library.ts'
import { Subprocess } from '../scripts/subprocess.ts'
import { freePorts } from '../verify/free-ports.ts'

// @module-tag slow
// Its quicker twin is http-service.system.test.ts.

// Runs each `replicate` example as three processes, kills some, and checks what its header comment promises.

const flags = await bundledLibraryFlags()

let folder: string
let firstPort: number
let running: Process[]

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-examples-'))
  running = []
  firstPort = await freePorts(3)
})

afterEach(async () => {
  await Promise.all(running.map(async (member) => member.kill()))
  rmSync(folder, { recursive: true })
})

/** One member of an example. `type` writes lines to its standard input. */
class Process extends Subprocess {
  constructor(example: string, node: string, ...more: readonly string[]) {
    const file = join(import.meta.dirname, example)
    const args = [...flags, file, node, `${firstPort}`, ...more]
    super(process.execPath, args, { cwd: folder })
    running.push(this)
  }

  type(...lines: readonly string[]): void {
    this.child.stdin?.write(lines.map((line) => `${line}\n`).join(''))
  }
}

const startThree = (example: string): Process[] => ['a', 'b', 'c'].map((node) => new Process(example, node))

test('counter: hits from all processes are counted, and survive a crash', async () => {
  const [a, b, c] = startThree('counter.ts')
  // Each line of input is a hit.
  a?.type('', '')
  await expect.poll(() => a?.output).toContain('2 hits')

  await a?.kill()
  b?.type('')
  await expect.poll(() => b?.output).toContain('3 hits')

  const restarted = new Process('counter.ts', 'a')
  restarted.type('')
  await expect.poll(() => restarted.output).toContain('4 hits')

  c?.type('')
  await expect.poll(() => c?.output).toContain('5 hits')
})

test('configuration: settings can be read at any member, and are restored from a snapshot', async () => {
  let members = startThree('configuration.ts')
  const ready = async (): Promise<unknown> =>
    Promise.all(members.map(async (member) => expect.poll(() => member.output).toContain('http://localhost:')))
  // Members are numbered from 0 here. Each serves HTTP on its own port plus 1000.
  const url = (member: number, name: string): string => `http://localhost:${firstPort + 1000 + member}/${name}`
  const read = async (member: number, name: string): Promise<string> => (await fetch(url(member, name))).text()
  await ready()

  // Enough writes for a snapshot, which the example takes after 100 log entries.
  for (let round = 1; round <= 12; round++) {
    const put = async (_: unknown, i: number): Promise<Response> =>
      fetch(url(i % 3, `setting${i}`), { method: 'POST', body: `value ${round}` })
    await Promise.all(Array.from({ length: 10 }, put))
  }
  expect(await read(2, 'setting0')).toBe('value 12\n')

  // All members restart from their disks.
  await Promise.all(members.map(async (member) => member.kill()))
  members = startThree('configuration.ts')
  await ready()
  expect(await read(1, 'setting9')).toBe('value 12\n')
  expect((await fetch(url(1, 'other'))).status).toBe(404)
})

test('bank: a transfer is made once, a failed one is rolled back, and both survive a crash', async () => {
  // It takes three commands to open this many.
  const accounts = 2500
  const [a, b] = ['a', 'b', 'c'].map((node) => new Process('bank.ts', node, `${accounts}`))

  // The syntax is `pay ID FROM TO CENTS`. Accounts are numbered from 0, and start with 10,000 cents.
  const payRent = `pay rent 7 ${accounts - 1} 500`
  const payMissingAccount = `pay lost 7 ${accounts} 100`

  a?.type(payRent, payMissingAccount)
  await expect.poll(() => a?.output).toContain(`account ${accounts} does not exist`)
  expect(a?.output).toContain(`${accounts} accounts are open`)

  // After a crash, member a still knows the transfer's ID.
  await a?.kill()
  const restarted = new Process('bank.ts', 'a', `${accounts}`)
  restarted.type(payRent)
  await expect.poll(() => restarted.output).toContain('rent repeated')

  // Account 7 has paid once, and the failed transfer has left no trace.
  b?.type('show 7')
  await expect.poll(() => b?.output).toMatch(/account 7 has 9500 cents\n {2}\S+ rent: 500 from 7 to \d+\n$/)
})
