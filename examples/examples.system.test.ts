import { expect, test } from 'vitest'
import { run } from './run-example.ts'

// Runs each example that needs no server as its header comment describes, and checks its output.

test('double-spend: one of two payments is made', async () => {
  const lines = (await run('double-spend.ts')).trimEnd().split('\n')

  expect(lines.filter((line) => line.endsWith(': paid'))).toHaveLength(1)
  expect(lines.filter((line) => line.endsWith(': refused, wrong-sequence'))).toHaveLength(1)
  expect(lines.at(-1)).toMatch(/^alice has 0, (bob has 10, carol has 0|bob has 0, carol has 10)$/)
})

test('power-cut: acknowledged writes survive under the next leader', async () => {
  const output = await run('power-cut.ts')
  expect(output).toContain('add 3: the sum is 6')
  expect(output).toContain('lost power')
  expect(output).toContain('add 4: the sum is 10')
})

test('power-cut: equal seeds give equal runs', async () => {
  const [first, second] = await Promise.all([run('power-cut.ts', '7'), run('power-cut.ts', '7')])
  expect(first).toBe(second)
})

test('check-a-payment: the first one is in block 170', async () => {
  expect(await run('check-a-payment.ts')).toMatch(/^f4184fc5.* is in block 170, mined 2009-01-12T03:30:25/)
})

test('check-a-history: two concurrent increments with the same result are not linearizable', async () => {
  const output = await run('check-a-history.ts')
  expect(output).toContain('not linearizable: 3 operations')
  expect(output).toMatch(/increment → 2 by client [ab]:/)
})

test('duelling-proposers: the slower proposer adopts the accepted value', async () => {
  const output = await run('duelling-proposers.ts')
  // `1.a` is proposer a's first ballot. In its second, it learns that y has been accepted.
  expect(output).toContain('c → a  refused 1.a')
  expect(output).toContain('b → a  promise 2.a, accepted y')
  expect(output).toMatch(/a has learnt y\nb has learnt y\nc has learnt y\n$/)
})

test('hole-in-the-log: the next Multi-Paxos leader fills the gap in the log', async () => {
  const output = await run('hole-in-the-log.ts')
  // `2.b` is the new leader's ballot. The list has each slot with its command, where "nothing" is a no-op.
  expect(output).toContain('b → c  accept 2.b: 2 nothing, 3 two, 4 three, 5 nothing')
  for (const id of ['b', 'c']) expect(output).toContain(`${id}: 1 nothing, 2 nothing, 3 two, 4 three, 5 nothing`)
})

test('coins-against-a-scheduler: only a confirmed common coin decides in a few rounds', async () => {
  const output = await run('coins-against-a-scheduler.ts')
  // With private coins, the number of rounds is exponential in the number of participants.
  expect(output).toMatch(/5 participants, 2 may crash: 1\d\.\d rounds, 16 by the closed form/)
  expect(output).toContain('a common coin: no process has decided after 1000 rounds')
  expect(output).toMatch(/a confirmed common coin: [23]\.\d rounds/)
})

test('chandra-toueg: the coordinator crashes, and the others decide what it had locked', async () => {
  const output = await run('chandra-toueg.ts')
  const decisions = [...output.matchAll(/\w decides (\w+)/g)].map(([, color]) => color)

  expect(output).toContain('receives proposal of round 2')
  expect([...new Set(decisions)]).toEqual(['red'])
  expect(output).toContain('no violation')
})
