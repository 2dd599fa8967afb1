import { expect, test } from 'vitest'
import { choose, present, seeded } from '../../core/index.ts'
import { LockStepRun, type Envelope } from '../../../test/fixtures/lock-step/lock-step-run.ts'
import type { OralMessage } from './messages.ts'
import { orders } from './options.ts'
import { OralMessages } from './oral-messages.ts'

// OM(m) is the algorithm with oral messages that tolerates m traitors.
//
// Goal: OM(2) is correct with two traitors among seven generals, which is too large for the model checker. That needs
// each recursive call to count the right messages (pitfall J8). Method: traitors send a fixed or random order. In a
// `LockStepRun`, `send` returns the messages of the loyal generals for one round, and `deliver` ends that round.

const generals = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/**
 * Runs OM(2), in which the commander a orders an attack. `falseOrder` chooses the order that a traitor puts into each
 * of its messages. Returns the different decisions of the loyal generals.
 */
function decisions(
  traitors: readonly string[],
  falseOrder: (envelope: Envelope<OralMessage>) => string,
): Set<string | undefined> {
  const options = { commander: 'a', traitors: 2, orders }
  const run = new LockStepRun(generals, 'attack', (env) => new OralMessages(env, generals, options), traitors)
  // `run` sends nothing for the traitors. A second run, without traitors, shows which messages they would send if they
  // were loyal. They send those, with false orders.
  const withoutTraitors = new LockStepRun(generals, 'attack', (env) => new OralMessages(env, generals, options))

  while (!run.isOver) {
    const forged = withoutTraitors
      .send()
      .filter(({ from }) => traitors.includes(from))
      .map((envelope): Envelope<OralMessage> => {
        const { from, to, message } = envelope
        // `path` lists the generals through which the order has passed. It stays correct, so the message is accepted.
        return { from, to, message: { path: message.path, order: falseOrder(envelope) } }
      })

    const sent = run.send()
    run.deliver([...sent, ...forged])
    withoutTraitors.deliver(sent)
  }
  return new Set(run.decisions().values())
}

test('two traitors of seven do not outvote a loyal commander', () => {
  expect(decisions(['f', 'g'], () => 'retreat')).toEqual(new Set(['attack']))
})

test('two traitors that send random orders cannot make loyal generals disagree', () => {
  const stream = seeded(1)
  for (let run = 0; run < 100; run++) {
    // In every second run, the commander is one of the traitors.
    const traitors = run % 2 === 0 ? ['a', 'g'] : ['f', 'g']
    const randomOrder = (): string => present(['retreat', 'attack', 'no order'][choose(stream, 3)], 'there are three')

    const decided = decisions(traitors, randomOrder)

    expect(decided.size, `run ${run}`).toBe(1)
  }
})

test('a configuration with too few generals is rejected', () => {
  const oral = (): unknown => new OralMessages({ self: 'a' }, ['a', 'b', 'c'], { commander: 'a', traitors: 1, orders })
  expect(oral).toThrow('oral messages: n > 3m')
})
