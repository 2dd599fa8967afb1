import { describe, expect, test } from 'vitest'
import { playChandraTouegScript, ScriptWorld } from '../../../test/fixtures/chandra-toueg/chandra-toueg-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// ◊S and S are Chandra and Toueg's classes of failure detectors: "eventually strong" and "strong". A `ScriptWorld` of
// the kind 'processes' runs the consensus algorithm for ◊S, and one of the kind 'strong' that for S. `world.run`
// executes one line of a script, and returns its output. The first argument names the process that acts.

// Plays the scripts in testdata/, for pitfalls L7, L8, L9, L11 and L12. Each script says which one it covers.
testScripts(new URL('testdata/', import.meta.url), playChandraTouegScript)

/** Runs the algorithm until all n processes decide, and counts the messages. */
function messagesToDecide(kind: 'processes' | 'strong', n: number): number {
  const world = new ScriptWorld(kind, 'abcdefg'.slice(0, n).split(''))
  for (const id of world.ids) world.run('propose', [id, `value-${id}`])

  const output = world.run('deliver', [])

  expect(output.filter((line) => line.includes('decides'))).toHaveLength(n)
  return world.sent
}

describe('a fault-free run with n processes', () => {
  test.each([2, 3, 4, 5, 7])('over ◊S costs 3(n − 1) + n(n − 1) messages: n = %d', (n) => {
    expect(messagesToDecide('processes', n)).toBe(3 * (n - 1) + n * (n - 1))
  })

  test.each([2, 3, 4, 5])('over S costs n exchanges of n(n − 1) messages: n = %d', (n) => {
    expect(messagesToDecide('strong', n)).toBe(n * n * (n - 1))
  })
})

test('with ◊S, a process that suspects all others skips to the round that it coordinates (L11)', () => {
  const world = new ScriptWorld('processes', ['a', 'b', 'c'])

  for (const id of world.ids) {
    const others = world.ids.filter((other) => other !== id)
    world.run('suspect', [id, ...others])
    world.run('propose', [id, `value-${id}`])
  }

  // Of three processes, b coordinates round 1, c round 2, and a round 3.
  const rounds = world.ids.map((id) => world.node(id).state.round)
  expect(rounds).toEqual([3, 1, 2])
})
