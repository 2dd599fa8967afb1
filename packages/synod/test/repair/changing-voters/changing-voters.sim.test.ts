import { expect, test } from 'vitest'
import { search } from '../../../src/explorer/index.ts'
import { changingVoters, type Bounds } from './specification.ts'

// @module-tag slow
// Its quicker twin is protocols/multi-paxos/repair-after-changes.test.ts.

// Goal: the repair of Multi-Paxos is safe across membership changes, with one or two damaged members.
//
// Method: search all states of the model in specification.ts, which runs the engine's own rules of repair. To show that
// it can fail, the mutants in verify/mutants/multi-paxos.txt whose names begin with "repair-model-" break those rules.
//
// "ab+p" is a membership with the voters a and b, and the learner p.

const searches: Readonly<Record<string, Bounds>> = {
  'a deposed leader reports': { memberships: ['abc'], damaged: ['b'], elections: 2, commands: 1 },
  'two voters join at once': { memberships: ['abc', 'abcpq'], damaged: ['b'], elections: 1 },
  'voters join one at a time': { memberships: ['ab', 'abp', 'abpq'], damaged: ['b'], elections: 1 },
  'only the leader has decided a change': { memberships: ['ab', 'apq'], damaged: ['a'], elections: 2 },
  'both members that chose a change are damaged': { memberships: ['ab', 'apq'], damaged: ['a', 'b'], elections: 2 },
  'two of three voters are damaged while one is replaced': {
    memberships: ['abc', 'bcp'],
    damaged: ['b', 'c'],
    elections: 1,
  },
  'the leader removes itself': { memberships: ['abcd', 'bcd'], damaged: ['b'], commands: 1, elections: 1 },
  'most voters are replaced': { memberships: ['abc', 'cpq'], damaged: ['c'], elections: 1 },
  'the replaced voters are a quorum of the old ones': { memberships: ['abc', 'apq'], damaged: ['a'], elections: 2 },
  'one of two voters demotes the other': { memberships: ['ab', 'a+b', 'apq+b'], damaged: ['a'], elections: 2 },
  'the only voter promotes a learner, and replaces it': {
    memberships: ['a+p', 'ap', 'aqr'],
    damaged: ['a'],
    elections: 2,
  },
}

test.each(Object.entries(searches))('a repair is safe if %s', (_title, bounds) => {
  const { complete, findings } = search(changingVoters(bounds))

  const violations = findings.filter(({ kind }) => kind === 'always')
  const counterexamples = violations.map(({ text, path }) => ({ text, actions: path.map(({ event }) => event) }))
  expect(counterexamples).toEqual([])
  expect(complete).toBe(true)
  expect(findings.map(({ property }) => property)).toEqual(['repaired'])
})
