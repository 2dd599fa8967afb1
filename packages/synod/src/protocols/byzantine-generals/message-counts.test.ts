import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { LockStepRun, messagesOf } from '../../../test/fixtures/lock-step/lock-step-run.ts'
import { orders } from './options.ts'
import { OralMessages } from './oral-messages.ts'
import { SignedMessages } from './signed-messages.ts'

// OM(m) is the algorithm with oral messages that tolerates m traitors, and SM(m) the one with signed messages.
//
// Goal: the number of messages matches the formula (pitfall J11). `messagesOf(n, order, create)` counts them in a run
// of the loyal generals n0, n1 and so on. In a `LockStepRun`, `send` returns the messages for one round, and `deliver`
// ends that round.

const generals = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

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
