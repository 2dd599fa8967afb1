import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { drawPlan, simulate } from '../../../simulator/index.ts'
import { paxosWorld, value } from '../../../../test/fixtures/paxos/paxos-script.ts'
import { paxosSubject } from '../../../lab/paxos/paxos-subject.ts'

// Goal: dueling proposers eventually reach a decision. Method: check the backoff after each refusal, start five
// proposers at once without other faults, and crash the distinguished proposer.
//
// `paxosWorld('abc')` has one node for each letter. `ask(id, action)` calls a method of that node, and
// `wait(id, timer)` returns the range of that timer's delay.

test('a refused proposer uses randomized exponential backoff', () => {
  const world = paxosWorld('abc', { backOff: 100 })
  world.ask('a', (proposer) => proposer.propose(value('x')))

  const delays: unknown[] = []
  for (let refusals = 1; refusals <= 5; refusals++) {
    // b refuses a's current ballot, because it has promised a higher one. The retry must go above that promise.
    const { ballot } = present(world.node('a').state.attempt, 'a has begun a ballot')
    const promised = { round: 10 * refusals, id: 'b' }
    world.ask('a', (proposer) => proposer.receive({ type: 'refused', ballot, promised }, 'b'))
    delays.push(world.wait('a', 'retry'))
    world.fire('a', 'retry')
    expect(world.node('a').state.attempt?.ballot.round).toBe(promised.round + 1)
  }

  // The upper bound doubles with each refusal, up to 16 times `backOff`.
  expect(delays).toEqual([200, 400, 800, 1600, 1600].map((max) => ({ min: 100, max })))
})

test.each([1, 2, 3, 4])('five dueling proposers reach a decision (seed %i)', (seed) => {
  // A simulation without faults, in which a client of each node proposes its own value at the same moment.
  const plan = drawPlan(paxosSubject, seed, { nodes: 5, without: 'all', duration: 400 })
  const operations = plan.nodes.map((node) => ({ at: 10, client: node, node, operation: { ask: `of ${node}` } }))

  const run = simulate(paxosSubject, { ...plan, settings: { paxos: {} }, operations, patience: 5000 })

  expect(run.violation).toBe(undefined)
  expect(run.reached).toContain('two ballots at once')
})

test('nodes forward values to the distinguished proposer, and take over if it crashes', () => {
  const world = paxosWorld('abc', { distinguished: 'a' })

  world.ask('b', (proposer) => proposer.propose(value('y')))
  world.ask('c', (proposer) => proposer.propose(value('z')))
  // A `wish` message forwards a value.
  const forwarded = { to: 'a', message: { type: 'wish' } }
  expect(world.underWay).toMatchObject([forwarded, forwarded])

  world.crash('a')
  world.deliverAll()
  world.fire('c', 'retry')
  world.deliverAll()
  expect(world.decided).toMatchObject([
    { id: 'b', command: value('z') },
    { id: 'c', command: value('z') },
  ])
})
