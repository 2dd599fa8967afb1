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

// The first three commands ask for JSON or name a file. The last two name no built-in protocol.
test.each<[string, SimulateOptions]>([
  ['pbft', { json: true }],
  ['raft', { scenario: 'calm.json' }],
  ['failure-detectors', { svg: 'quality.svg' }],
  ['./raft.ts', {}],
  ['server', {}],
])('%s with %j runs seeds 1 to 100, as in earlier releases', (argument, options) => {
  expect(seedRangeOf(argument, options)).toEqual({ first: 1, seeds: 100 })
})

test('--seed, --seeds and --hours override the first look', () => {
  expect(seedRangeOf('pbft', { seed: 7 })).toEqual({ first: 7, seeds: 1 })
  expect(seedRangeOf('pbft', { seeds: 3 })).toEqual({ first: 1, seeds: 3 })
  expect(seedRangeOf('pbft', { seed: 7, hours: 2 })).toEqual({ first: 7, seeds: undefined, hours: 2 })
})
