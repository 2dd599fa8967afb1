import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { benOrSubject } from './ben-or-subject.ts'

// Goal: all honest participants decide the same value, despite network, clock, disk and machine faults, and a Byzantine
// participant in the variant that tolerates one. Method: random simulator runs.
//
// `drawPlan` turns a seed into a plan: the nodes, inputs and faults of one run. `run.reached` names the coverage goals
// that a run has met, which are states that the runs should exercise. The setting `liars` lists the Byzantine nodes.

test('25 seeds violate no invariant and reach the coverage goals', () => {
  const reached = new Set<string>()
  for (let seed = 1; seed <= 25; seed++) {
    const run = simulate(benOrSubject, drawPlan(benOrSubject, seed, { duration: 2000 }))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect([...reached]).toEqual(
    expect.arrayContaining(['a third round', 'a value is taken over', 'going on after a restart']),
  )
})

// The _core_ is the set of nodes that the simulator's liveness check requires to decide. Of these six nodes, it must be
// the five honest ones. `without: 'all'` turns off all other faults.
test('the liveness check excludes a Byzantine participant from the core', () => {
  const settings = { benOr: { faults: 'byzantine' }, liars: ['c'] }
  for (let seed = 1; seed <= 6; seed++) {
    const plan = drawPlan(benOrSubject, seed, { nodes: 6, without: 'all', duration: 1000 })
    const run = simulate(benOrSubject, { ...plan, settings })
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    expect(run.progress?.core, `seed ${seed}`).toEqual(['a', 'b', 'd', 'e', 'f'])
  }
})

// In the attack `desert`, the Byzantine nodes help two honest nodes, a and b, to decide early, and withhold their
// proposals from the other honest nodes. Those can go on only if a and b still vote after their decision. Here b gets
// no input, while the other ten nodes all propose 1. So b decides before it has voted at all, and must vote afterward.
test('two Byzantine participants cannot stall the others by deserting them', () => {
  const plan = drawPlan(benOrSubject, 1, { nodes: 11, without: 'all', duration: 1000 })
  const settings = { benOr: { faults: 'byzantine' }, liars: ['j', 'k'], attack: 'desert' }
  const operations = plan.nodes
    .filter((node) => node !== 'b')
    .map((node) => ({ at: 300, client: `client ${node}`, node, operation: { propose: 1 } }))

  const run = simulate(benOrSubject, { ...plan, settings, operations })

  expect(run.violation).toBe(undefined)
  expect(run.reached).toContain('a node decides before it has cast its votes')
})
