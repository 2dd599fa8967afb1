import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { commandWith, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { crc32 } from '../../core/index.ts'
import { collections } from '../collections/collections.ts'
import { table } from '../collections/table.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { Outcome, Thrown } from '../values/outcome.ts'
import { rejectionOf } from '../values/thrown.ts'
import { predictableRandom } from './random.ts'

// Goal: what a command finds in its context, below level 4 and from it. Method: perform one unsigned command on a new
// state, in an entry with the seed 'e1'.

function outcomeAt(level: number, use: (context: CommandContext) => unknown, isByzantine = false): Outcome | undefined {
  const machine = collections({ rows: table() }, (_tables, _command: null, context) => ({ seen: use(context) }))
  const { state } = standaloneMachine(machine, { options: { directory: undefined, isByzantine, checksum: crc32 } })
  const entry = { index: 1, done: 0, inputs: { type: 'inputs', time: 0, seed: 'e1' } as const }

  state.perform({ type: 'raise', level }, entry)
  state.perform({ type: 'upgrade', version: 1, time: 0, kind: 'collections' }, entry)
  state.perform({ type: 'open', member: 'a', opening: 1 }, entry)
  return state.perform(commandWith({ text: 'null', time: 0 }), entry)
}

const drawTwenty = ({ random }: Pick<CommandContext, 'random'>): number[] => Array.from({ length: 20 }, random)

test("from level 4, random numbers are SHA-256 hashes of the entry's seed", () => {
  const key = createHash('sha256').update('context e1 1').digest()
  const hashAt = (counter: number): Buffer =>
    createHash('sha256')
      .update(key)
      .update(Uint8Array.of(0, 0, 0, counter))
      .digest()
  const bytes = Buffer.concat([0, 1, 2].map(hashAt))
  const expected = Array.from({ length: 20 }, (_, at) => bytes.readUInt32BE(4 * at) / 2 ** 32)

  expect(outcomeAt(4, drawTwenty)).toMatchObject({ answer: { seen: expected } })
})

test('below level 4, random numbers are those of earlier releases', () => {
  const expected = drawTwenty({ random: predictableRandom(1, 0) })

  expect(outcomeAt(3, drawTwenty)).toMatchObject({ answer: { seen: expected } })
})

const isMissingOwner = ({ signer }: CommandContext): boolean => signer === undefined

test.each([
  { way: 'reads the signer', use: isMissingOwner },
  { way: 'copies its context', use: (context: CommandContext) => isMissingOwner({ ...context }) },
])('under PBFT, an unsigned command that $way is rejected', ({ use }) => {
  const outcome = outcomeAt(4, use, true)

  expect(outcome).toEqual({ type: 'thrown', name: 'MissingSigner', message: 'unsigned', code: 'unsigned' })
  expect(rejectionOf(outcome as Thrown).message).toContain('`context.isSigned`')
})

test('an unsigned command may ask whether it is signed', () => {
  expect(outcomeAt(4, ({ isSigned }) => isSigned, true)).toMatchObject({ answer: { seen: false } })
})

test('below level 4, and with other engines, the signer is undefined', () => {
  expect(outcomeAt(3, isMissingOwner, true)).toMatchObject({ answer: { seen: true } })
  expect(outcomeAt(4, isMissingOwner, false)).toMatchObject({ answer: { seen: true } })
})
