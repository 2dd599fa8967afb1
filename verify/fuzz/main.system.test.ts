import { globSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { runCommand } from './command.ts'
import { Draw, mutate } from './draw.ts'
import { withinLimits } from './limits.ts'
import { readOptions } from './options.ts'
import { accepts, checkRoundTrip } from './target.ts'
import { targets } from './targets.ts'
import { protocolTargets } from './targets/protocols.ts'

// Goal: the fuzzer covers every protocol, notices a bug, and can replay an input. `.ci/run fuzz` does the fuzzing.
// A target is a decoder with a generator of inputs. `new Draw(seed, index)` is the random source for one input.

/** Runs the command in this process, which has already loaded the targets. */
async function fuzz(...args: string[]): Promise<{ status: number; stdout: string; stderr: string }> {
  const printed = { stdout: '', stderr: '' }
  const status = await runCommand(args, {
    stdout: (text) => (printed.stdout += text),
    stderr: (text) => (printed.stderr += text),
  })
  return { status, ...printed }
}

test('every codec that a protocol declares has a target', () => {
  const sources = globSync('packages/synod/src/protocols/**/*.ts').map((file) => readFileSync(file, 'utf8'))
  const declared = sources.flatMap((text) => text.match(/^export const \w+: Codec</gm) ?? [])

  expect(declared.length).toBeGreaterThanOrEqual(14)
  expect(Object.keys(protocolTargets), "export each codec from its protocol's codec.ts").toHaveLength(declared.length)
  for (const [name, target] of Object.entries(protocolTargets)) expect(targets[name], name).toBe(target)
})

test.each(Object.entries(targets))('the inputs of %s depend only on the seed and their number', (_, target) => {
  const inputs = (seed: number): string[] =>
    Array.from({ length: 10 }, (_, index) => Buffer.from(target.input(new Draw(seed, index))).toString('hex'))

  expect(inputs(1)).toEqual(inputs(1))
  expect(inputs(1)).not.toEqual(inputs(2))
})

test.each(Object.entries(targets))('%s runs its first inputs without a failure', async (_, target) => {
  const seed = 1

  for (let index = 0; index < 10; index++) {
    const draw = new Draw(seed, index)
    const isAccepted = await target.run(target.input(draw), draw)

    expect(isAccepted).toBeTypeOf('boolean')
  }
})

test('edits are varied, and never change the original', () => {
  const original = Uint8Array.from({ length: 100 }, (_, i) => i)
  const seed = 3
  const results = Array.from({ length: 500 }, (_, i) => mutate(new Draw(seed, i), original, [original]))

  expect(original).toEqual(Uint8Array.from({ length: 100 }, (_, i) => i))
  expect(new Set(results.map(String)).size).toBeGreaterThan(350)
})

// `accepts(decode, ErrorClass)` returns whether a decoder accepted its input. Any other error is a bug, and is thrown.
describe('the oracle', () => {
  const throwSyntaxError = (): unknown => JSON.parse('{')

  test('treats only a documented error as a rejection', () => {
    expect(accepts(() => 1, SyntaxError)).toBe(true)
    expect(accepts(throwSyntaxError, SyntaxError)).toBe(false)
    expect(() => accepts(throwSyntaxError, RangeError)).toThrow(SyntaxError)
  })

  test('reports an input that takes much memory, unless it is large itself', async () => {
    // The pages of this buffer are never touched, so it is cheap.
    const allocate = (): ArrayBuffer => new ArrayBuffer(2 ** 30)

    await expect(withinLimits(2 ** 20, allocate)).rejects.toThrow('bytes of memory')
    await expect(withinLimits(2 ** 28, allocate)).resolves.toBeInstanceOf(ArrayBuffer)
  })

  test('reports a round trip that changes the value', () => {
    expect(() => checkRoundTrip([1], () => [2])).toThrow('[ 1 ] became [ 2 ]')
  })

  test('reports a round trip that throws, even if the error is a documented one', () => {
    const failingRoundTrip = (): void => checkRoundTrip(1, throwSyntaxError)

    expect(() => accepts(failingRoundTrip, SyntaxError)).toThrow('cannot be encoded and decoded again')
  })
})

describe('the command', () => {
  test('runs targets with and without checksums, and ends with a summary', async () => {
    const { status, stdout } = await fuzz('raft', 'snapshot-file', '--minutes', '0.001', '--seed', '1')

    expect(stdout).toMatch(/^raft: \d+ inputs, \d+ accepted\nsnapshot-file: .*\n2 passed, 0 failed, 0 skipped$/m)
    expect(status).toBe(0)
  })

  test('runs a fixed number of inputs, and fewer for a slow target', async () => {
    const { stdout } = await fuzz('raft', 'jwt', '--inputs', '1000', '--seed', '1')

    // `costOf` in targets.ts rates jwt as four times as slow as raft.
    expect(stdout).toMatch(/^raft: 1000 inputs.*\njwt: 250 inputs/m)
  })

  test.each([
    [['--minutes', '0'], '--minutes 0'],
    [['--input', '3'], 'needs the --seed'],
  ])('rejects %j', (args, why) => {
    expect(() => readOptions(args)).toThrow(why)
  })

  test.each([
    [['nope'], 'there is no target nope'],
    [['--what'], "Unknown option '--what'"],
  ])('exits with 2 for %j', async (args, why) => {
    const { status, stderr } = await fuzz(...args)

    expect(status).toBe(2)
    expect(stderr).toContain(why)
  })
})
