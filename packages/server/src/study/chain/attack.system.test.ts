import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: `synod chain attack` prints exact and measured figures, and rejects invalid input. Method: the command with a
// few samples. The library's laws.test.ts checks that the measurements are correct.

/** Runs the command, and returns the lines that it prints. */
async function attack(...words: readonly string[]): Promise<readonly string[]> {
  const { stdout, stderr } = await runCommandInProcess(['chain', 'attack', ...words])
  return `${stdout}${stderr}`.trimEnd().split('\n')
}

/** Like `attack`, but without the first line, which is a heading. */
async function resultsOf(...words: readonly string[]): Promise<readonly string[]> {
  const lines = await attack(...words)
  return lines.slice(1)
}

test('double-spend prints the exact chance of each strategy, and how long to wait', async () => {
  const printed = await attack('double-spend', '--share', '0.3', '--confirmations', '6', '--races', '1000')

  // The last column has a measured value with its margin, such as "9.10 % ± 3.00 %".
  const measuredColumn = / {3,4}\d+\.\d\d % ± \d+\.\d\d %$/
  const withoutMeasurements = printed.map((line) => line.replace(measuredColumn, ' …'))
  expect(withoutMeasurements).toEqual([
    '                      exact     measured, 1,000 races',
    'no head start          8.91 % …',
    'one pre-mined block   15.64 % …',
    'For a risk below 0.1 %, wait for 29 confirmations, or 32 against a pre-mined block.',
  ])
})

test("selfish compares the attacker's share of the chain with an honest miner's", async () => {
  expect(await resultsOf('selfish', '--share', '0.3', '--rounds', '1000')).toEqual([
    expect.stringMatching(/^share of the chain {4}27\.31 % {3}[ \d]\d\.\d\d % ± /),
    'An honest miner gets 30.00 %. Selfish mining pays above 33.33 % of the hash power.',
  ])
})

test('growth prints how many honest blocks are kept, and the share that an attacker needs', async () => {
  expect(await resultsOf('growth', '--blocks-per-delay', '1', '--blocks', '1000')).toEqual([
    expect.stringMatching(/^blocks in the chain {3}50\.00 % {3}\d\d\.\d\d % ± /),
    expect.stringMatching(/^The exact value assumes very many miners\./),
    'An attacker with more than 38.20 % of the hash power overtakes the honest miners.',
  ])
})

test('timewarp prints the target under both ways of timing a period', async () => {
  expect(await attack('timewarp', '--periods', '2')).toEqual([
    'Each period is timed                   Target after 2 periods',
    expect.stringMatching(/^from its first block, as in Bitcoin {4}\d+ times as high$/),
    'from the last block before it          1 times as high',
  ])
})

test("the attack in a user's module is measured", async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'coin.mjs')
  // An attempt gets the random generator's state, whose field `x` is positive for the command's fixed seed. The attempt
  // never advances the generator, so it succeeds every time.
  writeFileSync(file, "export const attack = { name: 'a coin', exact: 0.5, attempts: 1000, attempt: ({ x }) => x > 0 }")

  expect(await attack(file)).toEqual([
    '                      exact     measured, 1,000 attempts',
    'a coin                50.00 %   100.00 % ± 0.00 %',
  ])
})

test('a module that exports no attack is rejected', async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'none.mjs')
  writeFileSync(file, 'export const attack = 1')

  expect(await attack(file)).toEqual([expect.stringContaining('exports no attack: expected')])
})

test('balancing keeps the validators split only without a boost', async () => {
  expect(await resultsOf('balancing', '--slots', '40')).toEqual([
    'without a boost         still split after 40 slots',
    'with a boost of 40 %    agreement after 1 slot',
  ])
})

test('split finds no run with two irreversible branches if both defenses are on', async () => {
  // Each row names the defenses that are on, and counts such runs.
  expect(await attack('split', '--runs', '10')).toContain('both                    0')
})

test('nothing-at-stake costs the attackers their stake only with slashing', async () => {
  expect(await attack('nothing-at-stake')).toEqual([
    'Two of four validators vote on both sides of a partition. Both sides finalize blocks.',
    'without slashing        the final blocks conflict; the attackers keep 100 % of their stake',
    'with slashing           the final blocks conflict; the attackers keep 0 % of their stake',
  ])
})

test('two-blocks reverses fewer payments with punishment', async () => {
  const printed = await attack('two-blocks', '--slots', '40')

  expect(printed).toContain('with punishment         payments reversed: 2 of 2')
  expect(printed).toContain('without punishment      payments reversed: 10 of 10')
})

test('long-range deceives only a node without a checkpoint', async () => {
  expect(await resultsOf('long-range')).toEqual([
    'without a checkpoint    the node finalizes forged blocks',
    'with a checkpoint       the node follows the real chain',
  ])
})

test('leak finalizes both halves, and no validator is guilty', async () => {
  const [outcome] = await resultsOf('leak', '--quotient', '10')

  expect(outcome).toMatch(/^After \d+ epochs, .* guilty: 0\.$/)
})

test('an unknown attack is rejected with the names of the known ones', async () => {
  const [error] = await attack('sybil')

  expect(error).toMatch(/^synod: unknown attack sybil: use one of double-spend, selfish, growth, /)
})

test('a share of more than half is rejected', async () => {
  expect(await attack('double-spend', '--share', '0.7')).toEqual([
    "error: option '--share <part>' argument '0.7' is invalid. Expected a number from 0 to 0.49.",
  ])
})
