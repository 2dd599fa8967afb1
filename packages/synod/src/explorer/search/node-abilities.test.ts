import { describe, expect, test } from 'vitest'
import {
  finish,
  once,
  twoNodeSpace,
  verdict,
  type Script,
  type SystemOverrides,
} from '../../../test/fixtures/explorer/scripted-nodes.ts'
import { search } from './search.ts'

// What the model checker lets a node do: a Byzantine node may send or withhold messages, and a protocol may decide, but
// may not read the time.
//
// The nodes a and b run a script of handlers. For example, `b ping` runs when b receives "ping". The handler `finish`
// makes its node done. In the script `once`, a sends a ping that makes b done.
//
// `verdict` checks that some node eventually becomes done. It returns `proven`, or the events of a counterexample, with
// `loop:` before those that repeat forever.

describe('a Byzantine node', () => {
  // Node c runs no protocol, and may send "ping" at any time.
  const byzantine = { c: ['ping'] }
  const script: Script = { 'b start': (env) => env.send('c', 'hello'), 'b ping': finish }

  test('may send its messages', () => {
    const properties: SystemOverrides['properties'] = [
      { kind: 'sometimes', name: 'done', seen: ({ nodes }) => nodes.some(({ state }) => state.isDone) },
    ]

    const { findings } = search(twoNodeSpace(script, { byzantine, properties }))

    expect(findings[0]?.path.map(({ event }) => event)).toEqual(['b receives "ping" from c'])
  })

  test('may stay silent forever', () => {
    // The counterexample to "some node is eventually done" has no events: the run stays in its first state.
    expect(verdict(script, { byzantine })).toEqual(['loop:'])
  })

  test('is refused among the nodes, and with symmetry', () => {
    expect(() => twoNodeSpace(script, { byzantine: { a: [] } })).toThrow('remove it from `nodes`')
    expect(() => twoNodeSpace(script, { byzantine, symmetric: true })).toThrow('`byzantine`')
  })
})

test('a protocol may decide without listing that ability', () => {
  // The system has no `abilities`. The decision itself does not matter: the search only has to run to its end.
  const deciding: Script = { ...once, 'b start': (env) => env.decide(1, 0, undefined) }

  expect(verdict(deciding, { bounds: { losses: 0 } })).toBe('proven')
})

test('a protocol that reads the time is told that there is no clock', () => {
  expect(() => verdict({ 'b start': (env) => env.now() })).toThrow(
    'b called env.now(), but the model checker has no clock',
  )
})
