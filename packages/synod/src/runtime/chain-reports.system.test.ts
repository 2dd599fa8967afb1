import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { freePorts } from '../../../../verify/free-ports.ts'
import { defaultProofOfStakeOptions, ProofOfStake, proofOfStakeCodec } from '../protocols/proof-of-stake/index.ts'
import type { ProofOfStakeOptions } from '../protocols/proof-of-stake/index.ts'
import { runParticipant, type RunningParticipant } from './run-participant.ts'

// Goal: `runParticipant` stores a blockchain's rules, and tells the operator why a node waits.
// Method: one validator on a real disk. Its signatures are empty, because no test here depends on them.

const signs = { sign: () => new Uint8Array(), verify: () => true }

/** Returns a function that starts the validator, always on the same directory. */
async function prepareValidator(): Promise<
  (time: number, changes?: Partial<ProofOfStakeOptions>) => Promise<RunningParticipant<ProofOfStake>>
> {
  const data = mkdtempSync(join(tmpdir(), 'synod-chain-reports-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const members = { a: `127.0.0.1:${await freePorts(1)}` }

  return (time, changes) => {
    const genesis = { time, balances: {}, stakes: { a: 1000 } }
    const options = { ...defaultProofOfStakeOptions, genesis, blockInterval: 200, ...changes }
    return runParticipant({
      node: 'a',
      data,
      group: 'chain',
      members,
      codec: proofOfStakeCodec,
      segmentBytes: 64 * 1024,
      make: (env, nodes) => new ProofOfStake(Object.assign(env, signs), nodes, options),
    })
  }
}

test('a new chain with the default genesis time says on standard error why it waits', async () => {
  const standardError = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => standardError.mockRestore())
  const start = await prepareValidator()

  const validator = await start(defaultProofOfStakeOptions.genesis.time)
  onTestFinished(() => validator.close())

  const output = (): string => standardError.mock.calls.join('\n')
  await expect
    .poll(output, { timeout: 30_000 })
    .toMatch(/node a waits for a trusted checkpoint, because `genesis.time`/)
})

test('a chain with a block does not start with another reward', async () => {
  const start = await prepareValidator()
  const now = Math.floor(Date.now() / 1000)
  const validator = await start(now)
  const height = (): number => validator.call(({ chain }) => chain.ledger.height) ?? 0
  // The record of the first block is durable once a second block follows it.
  await expect.poll(height, { timeout: 30_000 }).toBeGreaterThan(1)
  await validator.close()

  await expect(start(now, { reward: 1 })).rejects.toThrow('`reward` is 1 in the options, but 50 in the stored chain')
})
