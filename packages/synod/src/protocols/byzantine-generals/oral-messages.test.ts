import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { choose, present, seeded } from '../../core/index.ts'
import { LockStepRun, messagesOf, type Envelope } from '../../../test/fixtures/lock-step/lock-step-run.ts'
import type { OralMessage } from './messages.ts'
import { orders } from './options.ts'
import { OralMessages } from './oral-messages.ts'
import { SignedMessages } from './signed-messages.ts'

// OM(m) is the algorithm with oral messages that tolerates m traitors, and SM(m) the one with signed messages.
//
// Goal: OM(2) is correct with two traitors among seven generals, which is too large for the model checker. Also, each
// recursive call counts the right messages, and their total matches the formula (pitfalls J8 and J11). Method: traitors
// send a fixed or random order, and messages are counted. In a `LockStepRun`, `send` returns the messages of the loyal
// generals for one round, and `deliver` ends that round.

const generals = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/** Runs OM(2), in which the commander a orders an attack. Returns the different decisions of the loyal generals. */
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
    const traitors = run % 2 === 0 ? ['a', 'g'] : ['f', 'g']
    const randomOrder = (): string => present(['retreat', 'attack', 'no order'][choose(stream, 3)], 'there are three')

    const decided = decisions(traitors, randomOrder)

    expect(decided.size, `run ${run}`).toBe(1)
  }
})

interface Counted {
  readonly n: number
  readonly m: number
  readonly messages: number
}

const closedForms = new URL('../../../testdata/closed-forms/values.json', import.meta.url)
const { oralMessages } = JSON.parse(readFileSync(closedForms, 'utf8')) as { readonly oralMessages: readonly Counted[] }

test.each(oralMessages)('OM($m) with $n generals sends $messages messages', ({ n, m, messages }) => {
  const sent = messagesOf(n, 'attack', (env, nodes) => {
    return new OralMessages(env, nodes, { commander: 'n0', traitors: m, orders })
  })
  expect(sent).toBe(messages)
})

test.each([4, 5, 7, 10])('SM(m) with %i generals sends (n − 1)² messages', (n) => {
  const sent = messagesOf(n, 'attack', (env, nodes) => {
    return new SignedMessages(env, nodes, { commander: 'n0', traitors: 2, orders, instance: 'counted' })
  })
  expect(sent).toBe((n - 1) ** 2)
})

test('mostMessages equals the number of messages that a loyal general sends', () => {
  const options = { commander: 'a', traitors: 2, orders }
  const run = new LockStepRun(generals, 'attack', (env) => new OralMessages(env, generals, options))
  const general = new OralMessages({ self: 'c' }, generals, options)

  for (let round = 1; !run.isOver; round++) {
    const envelopes = run.send()
    // `mostMessages` is for one sender and one receiver. The commander sends in round 1, and the others afterwards.
    const from = round === 1 ? 'a' : 'b'
    const toC = envelopes.filter((envelope) => envelope.from === from && envelope.to === 'c')
    expect(toC).toHaveLength(general.mostMessages(round))
    run.deliver(envelopes)
  }
})

test('a configuration with too few generals is rejected', () => {
  const oral = (): unknown => new OralMessages({ self: 'a' }, ['a', 'b', 'c'], { commander: 'a', traitors: 1, orders })
  expect(oral).toThrow('oral messages: n > 3m')
})
