import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { paxosSubject } from './paxos-subject.ts'

// Goal: Paxos is safe despite network, clock, disk and machine faults, and decides once they end. Method: random
// simulator runs, which together must reach the coverage goals.

test('40 seeds violate no invariant and reach the coverage goals', () => {
  const reached = new Set<string>()

  for (let seed = 1; seed <= 40; seed++) {
    const run = simulate(paxosSubject, drawPlan(paxosSubject, seed, { duration: 3000 }))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect([...reached]).toEqual(
    expect.arrayContaining([
      'two ballots at once',
      'a proposer is refused',
      'an acceptor accepts twice',
      'a value of another ballot is proposed',
    ]),
  )
})
