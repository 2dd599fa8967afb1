import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { chainEngineNames } from './engine-names.ts'
import type { ChainEngineName } from './engine-names.ts'
import { freePorts } from '../../../../test/fixtures/ports.ts'
import { synod, temporaryFolder } from '../../../../test/fixtures/processes.ts'

// @module-tag slow
// Its quicker twin is session.test.ts.

// Goal: `chain dev` behaves as docs/learn/blockchains.md describes, with real disks and connections. Method: commands
// on standard input, with a short block interval. The nodes are a to d, and alice starts with 10. `wait N` waits for N
// blocks, and a line such as `#3 a` announces a block. `running.said` waits until the output matches.

/** Alice spends all her money on each side of a partition. */
const doubleSpend = `partition a b | c d
pay alice bob 10 at a
pay alice carol 10 at c
wait 2
accounts
heal
wait 6
accounts
quit
`

/** The arguments that run a fast chain in this folder, on free ports. */
async function chainDevArguments(folder: string, engine: ChainEngineName): Promise<string[]> {
  // One port each for the nodes a to d, and for e and f, which join in some tests.
  const port = String(await freePorts(6))
  const interval = engine === 'proof-of-work' ? '100' : '300'
  const flags = `chain dev --engine ${engine} --base-port ${port} --block-interval ${interval} --data-dir`
  return [...flags.split(' '), join(folder, 'chain')]
}

test.each(chainEngineNames)('%s: only one of two conflicting payments survives a partition', async (engine) => {
  using folder = temporaryFolder()
  const { code, stdout, stderr } = await synod(await chainDevArguments(folder.path, engine), {
    stdin: doubleSpend,
  }).ended()

  expect(stderr).toBe('')
  expect(code).toBe(0)

  const accounts = stdout.split('\n').filter((line) => line.startsWith('alice '))
  const duringPartition = accounts.slice(0, 2)
  const afterHealing = accounts.slice(2)
  expect(duringPartition).toEqual(['alice 0, bob 10, carol 0 at a, b', 'alice 0, bob 0, carol 10 at c, d'])
  expect(afterHealing).toEqual([
    expect.stringMatching(/^alice 0, bob (?:10, carol 0|0, carol 10): the same at a, b, c, d$/),
  ])

  // The output must have these lines, in this order. A payment is named by four characters of its ID.
  //
  //   3f2c: pending at a, b
  //   9b1e: pending at c, d
  //   c, d reorganize: undo 3, 2; redo 2, 3, 4        (either side may switch to the other's chain)
  //   9b1e is dropped: payment 1 of alice is 3f2c     (or the other way round)
  //
  // The pattern captures the two payments' names, and `\k<toBob>` refers back to one. `[^]*` skips any number of lines.
  const bothPending = String.raw`(?<toBob>\w{4}): pending at a, b\n[^]*(?<toCarol>\w{4}): pending at c, d\n`
  const dropped = (loser: string, winner: string): string =>
    String.raw`\k<${loser}> is dropped: payment 1 of alice is \k<${winner}>`
  const eitherDropped = `(?:${dropped('toBob', 'toCarol')}|${dropped('toCarol', 'toBob')})`
  expect(stdout).toMatch(new RegExp(`${bothPending}[^]*reorganizes?: undo [^]*${eitherDropped}\n`))
})

test('Ctrl-C interrupts a wait', async () => {
  using folder = temporaryFolder()
  const running = synod(await chainDevArguments(folder.path, 'proof-of-work'), { stdin: 'wait 100000\nstatus\n' })
  const firstBlock = /^#1 /m
  await running.said(firstBlock)

  running.child.kill('SIGINT')
  const { code, stdout } = await running.ended()

  expect(code).toBe(0)
  // Each command is echoed when it begins, so the one after the wait has not run.
  expect(stdout).not.toContain('status')
})

test('a damaged journal is reported with advice', async () => {
  using folder = temporaryFolder()
  const flags = await chainDevArguments(folder.path, 'proof-of-stake')
  await synod(flags, { stdin: 'wait 2\n' }).ended()

  const journal = openSync(join(folder.path, 'chain/proof-of-stake/b/journal-0000000001'), 'r+')
  // Damage the first record, so that valid records follow it.
  const offsetInFirstRecord = 4160
  writeSync(journal, 'damaged', offsetInFirstRecord)
  closeSync(journal)

  const { code, stderr } = await synod(flags, { stdin: 'status\n' }).ended()

  expect(code).toBe(1)
  expect(stderr).toMatch(
    /proof-of-stake\/b is damaged: .*\. Use another --data-dir, or delete .*proof-of-stake to start/,
  )
})

test('a joiner is elected, resumes at the next start, and cannot return with an empty disk', async () => {
  using folder = temporaryFolder()
  const flags = await chainDevArguments(folder.path, 'delegated-proof-of-stake')

  // e joins and is elected, and then produces two blocks.
  const election = synod(flags, { stdin: 'join e\nelect a b c e\nwait 100000\n' })
  await election.said(/^the producers after block \d+ are a, b, c, e\n[^]*^#\d+ e\n[^]*^#\d+ e$/m)
  election.signal('SIGINT')
  expect(await election.ended()).toMatchObject({ code: 0, stderr: '' })

  // The next start brings e back without a `join`.
  const resumed = await synod(flags, { stdin: 'status\n' }).ended()
  expect(resumed.stdout).toContain('producers a, b, c, e: the same at a, b, c, d, e\n')

  // Without its directory, e is refused, but a node with a new name can join.
  rmSync(join(folder.path, 'chain/delegated-proof-of-stake/e'), { recursive: true })
  const wiped = await synod(flags, { stdin: 'join e\njoin f\n' }).ended()
  expect(wiped.stdout).toMatch(/e has lost its disk.*join under another name\n[^]*^f has joined/m)
})

test('wait does not wait for a joiner that no producer can reach', async () => {
  using folder = temporaryFolder()
  const flags = await chainDevArguments(folder.path, 'proof-of-stake')

  const { stdout } = await synod(flags, { stdin: 'join e\npartition a b c d | e\nwait 2\n' }).ended()

  expect(stdout).toContain('no producer can reach e\n')
})

test("an initial node's missing directory ends the command with advice", async () => {
  using folder = temporaryFolder()
  const flags = await chainDevArguments(folder.path, 'proof-of-work')
  await synod(flags).ended()
  rmSync(join(folder.path, 'chain/proof-of-work/b'), { recursive: true })

  const { code, stderr } = await synod(flags).ended()

  expect(code).toBe(1)
  expect(stderr).toMatch(/b has lost its disk.*\. Use another --data-dir/)
})

for (const engine of chainEngineNames) {
  test(`${engine}: the nodes resume one valid chain after kill -9`, async () => {
    using folder = temporaryFolder()
    const flags = await chainDevArguments(folder.path, engine)
    const running = synod(flags, { stdin: 'pay alice bob 1 at a\nwait 3\nstatus\nwait 1000\n' })
    await running.said(/\d+ blocks, /)
    await running.kill()

    // The resumed chain must have the first payment, and accept another.
    const { stdout } = await synod(flags, { stdin: 'pay alice bob 1 at a\nwait 4\naccounts\n' }).ended()

    expect(stdout).toMatch(/Resuming after block \d+\. Type help for the commands\.\n/)
    // Blocks from the disk are not announced again.
    expect(stdout).not.toMatch(/^#1 /m)
    expect(stdout).toContain('alice 8, bob 2, carol 0: the same at a, b, c, d')
  })
}

test("a new chain points to another engine's stored chain", async () => {
  using folder = temporaryFolder()
  mkdirSync(join(folder.path, 'chain', 'proof-of-stake'), { recursive: true })

  const { stdout } = await synod(await chainDevArguments(folder.path, 'proof-of-work'), { stdin: 'quit\n' }).ended()

  expect(stdout).toContain('To resume the stored one instead, pass --engine proof-of-stake.')
})
