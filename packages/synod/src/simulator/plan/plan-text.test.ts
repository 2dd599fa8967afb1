import { describe, expect, test } from 'vitest'
import type { Fault } from './faults.ts'
import { adminOperationText, deviationText, durationText, faultText } from './plan-text.ts'

// Checks the words in which timelines describe the parts of a simulator's plan. A link `a>b` carries messages from a to
// b.

const nodes = ['a', 'b', 'c']
const period = { at: 1, for: 2500 }

describe('plan events are described in words', () => {
  const cases: [Fault, string][] = [
    [
      { type: 'powerCut', ...period, for: 300, node: 'b', operations: 4 },
      'power cut at b, for 300 ms, after 4 disk operations',
    ],
    [{ type: 'powerCut', ...period, node: 'b', operations: 0 }, 'power cut at b, for 2,500 ms'],
    [
      { type: 'partition', ...period, shape: 'mute', links: ['a>b', 'a>c'] },
      'partition (mute) of a → b, a → c, for 2,500 ms',
    ],
    [
      { type: 'partition', ...period, shape: 'isolated', links: ['b>a', 'a>b', 'c>b'] },
      'partition (isolated) of a – b, c → b, for 2,500 ms',
    ],
    [
      { type: 'loss', ...period, share: 0.07, links: ['a>b', 'b>a', 'a>c', 'c>a', 'b>c', 'c>b'] },
      '7 % of messages lost on all links, for 2,500 ms',
    ],
    [
      { type: 'blackout', ...period, except: ['c'] },
      'power cut everywhere, for 2,500 ms; c stopped without losing data',
    ],
    [{ type: 'jump', at: 1, node: 'a', by: 1200 }, "a's clock jumps forward by 1,200 ms"],
    [{ type: 'unreadable', ...period, node: 'a', blocks: 2 }, "2 blocks on a's disk cannot be read, for 2,500 ms"],
    [{ type: 'bitFlip', ...period, node: 'a', flips: 1 }, "1 byte flipped on a's disk, for 2,500 ms"],
  ]
  test.each(cases)('%o', (fault, text) => expect(faultText(fault, nodes)).toBe(text))

  test('an admin operation', () => {
    const admin = {
      at: 1,
      nodes: ['a', 'b'],
      type: 'addVoter',
      newcomers: [
        { id: 'd', after: 1200 },
        { id: 'e', after: null },
      ],
      operation: 7,
    }

    expect(adminOperationText(admin, (operation) => `add ${String(operation)}`)).toBe(
      'asks the first of a, b that is up: add 7; d is a new machine, started 1,200 ms later; e is a new machine, never started',
    )
    expect(adminOperationText({ ...admin, nodes: ['a'], newcomers: [] }, String)).toBe('asks a: 7')
  })

  test('a deviation and a duration', () => {
    expect(deviationText({ link: 'a>b', frame: 17, fate: 'doubled' })).toBe('message 17 on a → b is duplicated')
    expect(durationText({ kind: 'uniform', min: 1, max: 1 })).toBe('1 ms')
    expect(durationText({ kind: 'stragglers', min: 1, max: 5, straggle: 200 })).toBe(
      '1 to 5 ms, occasionally 200 ms longer',
    )
  })
})
