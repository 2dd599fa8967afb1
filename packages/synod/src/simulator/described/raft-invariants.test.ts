import { expect, test } from 'vitest'
import { raftInvariants, type RaftView } from './raft-invariants.ts'

// Checks that each of Raft's five safety properties reports its own violations, and nothing else.

const statePattern = /(?<id>\w) (?<role>\w+) (?<term>\d) \[(?<entries>.*)\] (?<commit>\d)/

/**
 * Parses a node's state. In `a leads 2 [1x 2y] 1`, node a leads in term 2, has the entries x of term 1 and y of term 2,
 * and has the commit index 1.
 */
function parseNode(text: string) {
  const { id = '', role, term, entries = '', commit } = statePattern.exec(text)?.groups ?? {}
  const entryTexts = entries === '' ? [] : entries.split(' ')
  const log = entryTexts.map(([entryTerm, command]) => ({ term: Number(entryTerm), command }))
  const state = { isLeader: role === 'leads', currentTerm: Number(term), log, commitIndex: Number(commit) }
  return { id, incarnation: 1, state }
}

/** Shows each invariant these node states in order, and returns the names of the invariants that are violated. */
function violated(lines: readonly string[]): string[] {
  const nodes = lines.map(parseNode)
  const invariants = raftInvariants((state: RaftView) => state)

  const failing = invariants.filter(({ watch }) => {
    const check = watch()
    return nodes.some((node) => check(node, nodes) !== undefined)
  })
  return failing.map(({ name }) => name)
}

test.each([
  // Each row has the property, and the states in the order in which they occur.
  ['election safety', ['a leads 1 [] 0', 'a follows 2 [] 0', 'b leads 1 [] 0']],
  ['leader append-only', ['a leads 1 [1x 1y] 0', 'a leads 1 [1x] 0']],
  ['leader append-only', ['a leads 2 [1x] 0', 'a leads 2 [2y] 0']],
  ['log matching', ['a follows 1 [1x] 0', 'b follows 1 [1y] 0']],
  ['log matching', ['a follows 3 [1x 3z] 0', 'b follows 3 [2y 3z] 0']],
  ['leader completeness', ['a leads 4 [2x] 1', 'b leads 5 [3y] 0']],
  ['leader completeness', ['b leads 5 [3y] 0', 'a leads 4 [2x] 1']],
  ['state machine safety', ['a follows 1 [1x] 1', 'b follows 2 [2y] 1']],
  ['state machine safety', ['a follows 1 [1x] 1', 'a follows 2 [2y] 1']],
  ['state machine safety', ['a follows 1 [1x] 2']],
])('only %s is violated by %j', (name, lines) => {
  expect(violated(lines)).toEqual([name])
})

test.each([
  ['a deposed leader lacks a later commit', ['b leads 3 [1x 3y] 2', 'a leads 2 [] 0']],
  ['a former leader replaces an entry', ['a leads 1 [1x] 0', 'a follows 2 [2y] 1', 'a leads 3 [2y] 1']],
  ['a restart resets the commit index', ['a leads 1 [1x] 1', 'a follows 1 [1x] 0', 'a follows 1 [1x] 1']],
])('nothing is violated if %s', (_, lines) => {
  expect(violated(lines)).toEqual([])
})

test('a view that lacks a field is an error', () => {
  const incompleteView = { currentTerm: 1, log: [], commitIndex: 0 } as unknown as RaftView
  const [invariant] = raftInvariants(() => incompleteView)
  const check = invariant?.watch()

  expect(() => check?.({ id: 'a', incarnation: 1, state: null }, [])).toThrow('`isLeader`')
})
