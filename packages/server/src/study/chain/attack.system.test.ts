import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runHere, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: `synod chain attack` prints exact and measured figures, and rejects invalid input. Method: the command with a
// few samples. The library's laws.test.ts checks that the measurements are correct.

async function attack(...words: readonly string[]): Promise<readonly string[]> {
  const { stdout, stderr } = await runHere(['chain', 'attack', ...words])
  return `${stdout}${stderr}`.trimEnd().split('\n')
}

test('a double spend', async () => {
  const printed = await attack('double-spend', '--share', '0.3', '--confirmations', '6', '--races', '1000')
  expect(printed.map((line) => line.replace(/ {3,4}\d+\.\d\d % ± \d+\.\d\d %$/, ' …'))).toEqual([
    '                      exact     measured, 1,000 races',
    'no head start          8.91 % …',
    'one pre-mined block   15.64 % …',
    'For a risk below 0.1 %, wait for 29 confirmations, or 32 against a pre-mined block.',
  ])
})

test('selfish mining, and growth', async () => {
  expect((await attack('selfish', '--share', '0.3', '--rounds', '1000')).slice(1)).toEqual([
    expect.stringMatching(/^share of the chain {4}27\.31 % {3}[ \d]\d\.\d\d % ± /),
    'An honest miner gets 30.00 %. Selfish mining pays above 33.33 % of the hash power.',
  ])
  expect((await attack('growth', '--blocks-per-delay', '1', '--blocks', '1000')).slice(1)).toEqual([
    expect.stringMatching(/^blocks in the chain {3}50\.00 % {3}\d\d\.\d\d % ± /),
    expect.stringMatching(/^The exact value assumes very many miners\./),
    'An attacker with more than 38.20 % of the hash power overtakes the honest miners.',
  ])
})

test('a timewarp attack', async () => {
  expect(await attack('timewarp', '--periods', '2')).toEqual([
    'Each period is timed                   Target after 2 periods',
    expect.stringMatching(/^from its first block, as in Bitcoin {4}\d+ times as high$/),
    'from the last block before it          1 times as high',
  ])
})

test("a user's own attack", async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'coin.mjs')
  writeFileSync(file, "export const attack = { name: 'a coin', exact: 0.5, attempts: 1000, attempt: ({ x }) => x > 0 }")
  expect(await attack(file)).toEqual([
    '                      exact     measured, 1,000 attempts',
    'a coin                50.00 %   100.00 % ± 0.00 %',
  ])
  writeFileSync(join(folder.path, 'none.mjs'), 'export const attack = 1')
  expect(await attack(join(folder.path, 'none.mjs'))).toEqual([expect.stringContaining('exports no attack: expected')])
})

test('attacks on stake protocols, without and with the defense', async () => {
  expect((await attack('balancing', '--slots', '40')).slice(1)).toEqual([
    'without a boost         still split after 40 slots',
    'with a boost of 40 %    agreement after 1 slot',
  ])
  expect(await attack('split', '--runs', '10')).toContain('both                    0')
})

test('attacks on stake protocols that run full nodes', async () => {
  expect(await attack('nothing-at-stake')).toEqual([
    'Two of four validators vote on both sides of a partition. Both sides finalize blocks.',
    'without slashing        the final blocks conflict; the attackers keep 100 % of their stake',
    'with slashing           the final blocks conflict; the attackers keep 0 % of their stake',
  ])
  const twoBlocks = await attack('two-blocks', '--slots', '40')
  expect(twoBlocks).toContain('with punishment         payments reversed: 2 of 2')
  expect(twoBlocks).toContain('without punishment      payments reversed: 10 of 10')
  expect((await attack('long-range')).slice(1)).toEqual([
    'without a checkpoint    the node finalizes forged blocks',
    'with a checkpoint       the node follows the real chain',
  ])
  expect((await attack('leak', '--quotient', '10'))[1]).toMatch(/^After \d+ epochs, .* guilty: 0\.$/)
})

test('rejects an unknown attack and an invalid share', async () => {
  expect((await attack('sybil'))[0]).toMatch(/^synod: unknown attack sybil: use one of double-spend, selfish, growth, /)
  expect(await attack('double-spend', '--share', '0.7')).toEqual([
    "error: option '--share <part>' argument '0.7' is invalid. Expected a number from 0 to 0.49.",
  ])
})
