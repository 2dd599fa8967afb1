import { expect, test } from 'vitest'
import { seedRangeOf } from './seed-range.ts'
import type { SimulateOptions } from './settings.ts'

// Which seeds `synod simulate` runs. A "first look" is a command that does not say how many, and prints only text for a
// person. For a built-in protocol it runs just a few seeds. Any other command without a number runs 100.

test.each<SimulateOptions>([{}, { jobs: 64 }, { verbose: true }, { quiet: true }])(
  'a first look at Raft with %j runs the same few seeds',
  (options) => {
    expect(seedRangeOf('raft', options)).toEqual({ first: 1, seeds: 4 })
  },
)

test.each<{ why: string; argument: string; options: SimulateOptions }>([
  { why: 'asks for JSON', argument: 'pbft', options: { json: true } },
  { why: 'reads a scenario', argument: 'raft', options: { scenario: 'calm.json' } },
  { why: 'writes a plot', argument: 'failure-detectors', options: { svg: 'quality.svg' } },
  { why: "tests a user's protocol", argument: './raft.ts', options: {} },
  { why: 'tests the server', argument: 'server', options: {} },
])('a command that $why runs seeds 1 to 100, as in earlier releases', ({ argument, options }) => {
  expect(seedRangeOf(argument, options)).toEqual({ first: 1, seeds: 100 })
})

test('--seed, --seeds and --hours override the first look', () => {
  expect(seedRangeOf('pbft', { seed: 7 })).toEqual({ first: 7, seeds: 1 })
  expect(seedRangeOf('pbft', { seeds: 3 })).toEqual({ first: 1, seeds: 3 })
  expect(seedRangeOf('pbft', { seed: 7, hours: 2 })).toEqual({ first: 7, seeds: undefined, hours: 2 })
})
