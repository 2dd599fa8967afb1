import { expect, test } from 'vitest'
import { choose, present, seeded, type NodeId, type RandomState } from '../../core/index.ts'
import type { ModelState } from '../../explorer/index.ts'
import type { BenOrState, Message } from '../../protocols/ben-or/index.ts'
import type { UnderWay } from '../../testing/manual-world.ts'
import type { ByzantineBounds } from './byzantine-group.ts'
import { byzantineModel } from './byzantine-model.ts'
import { benOrWorld } from './ben-or-world.ts'

// A round of Ben-Or's algorithm has two exchanges of votes: reports, and then proposals. To save states, the model
// delivers a whole exchange to a participant in one step. This test validates that shortcut against random runs that
// deliver one message at a time. It compares _configurations_: the votes and decisions of the honest participants.

/** `ones` is how many of the honest participants start with 1. The others start with 0. */
const small: ByzantineBounds = { ones: 2, rounds: 1, liars: 1 }

test.each([1, 2])('message-by-message runs reach only configurations of the model: %i start with 1', (ones) => {
  const modeled = configurationsOfModel({ ...small, ones })

  const reached = new Set<string>()
  for (let seed = 1; seed <= 500; seed++) {
    for (const configuration of configurationsOfARun(ones, seed)) reached.add(configuration)
  }

  expect([...reached].filter((configuration) => !modeled.has(configuration))).toEqual([])
  // The runs are varied enough for the comparison to mean something.
  expect(reached.size).toBeGreaterThan(40)
})

/** Encodes the participants' votes and decisions, regardless of their order. */
function encodeConfiguration(states: readonly BenOrState[]): string {
  return states
    .map(({ said, decided }) => JSON.stringify([said.map((votes) => [votes.report, votes.proposal]), decided?.value]))
    .toSorted()
    .join(' ')
}

/** Visits all states of the model, and returns their configurations. */
function configurationsOfModel(bounds: ByzantineBounds): ReadonlySet<string> {
  const model = byzantineModel(bounds)
  const known = new Set<string>()
  const pending: ModelState<BenOrState, null, never>[] = []
  const reach = (state: ModelState<BenOrState, null, never>): void => {
    const text = encodeConfiguration(state.processes)
    if (known.has(text)) return
    known.add(text)
    pending.push(state)
  }

  for (const state of model.initial) reach(state)
  for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
    const { processes } = state
    model.actions(state, (_, { process }) => {
      if (process === undefined) return
      const [index, next] = process
      reach({ ...state, processes: processes.with(index, next) })
    })
  }
  return known
}

/**
 * Returns the configurations of a random run, until a participant leaves round 1. The sixth participant is Byzantine.
 * The scheduler favors one receiver, and delays messages to another.
 */
function configurationsOfARun(ones: number, seed: number): string[] {
  const stream = seeded(seed)
  const world = benOrWorld(6, { f: 1, faults: 'byzantine' }, seed)
  const honest = world.ids.slice(0, 5)
  const liar = present(world.ids[5], 'there are six participants')
  for (const [i, id] of world.ids.entries()) world.ask(id, (benOr) => benOr.propose(i < ones ? 1 : 0))
  const favored = world.ids[seed % 6]
  const delayed = world.ids[(seed + 1) % 6]

  const found: string[] = []
  for (;;) {
    const states = honest.map((id) => world.node(id).state)
    if (states.some(({ round }) => round > 1)) return found
    found.push(encodeConfiguration(states))

    const candidates = deliverable(world.underWay, { favored, delayed }, stream)
    // `choose` needs a range of at least 1. If no message is left, `next` is undefined, and the run ends.
    const next = candidates[choose(stream, Math.max(1, candidates.length))]
    if (next === undefined) return found

    if (next.from !== liar || next.to === liar) {
      world.deliver(next)
      continue
    }

    // The Byzantine participant's message is replaced by a random one, or by none.
    world.lose(next)
    const lie = lieFor(next, stream)
    if (lie !== undefined) world.ask(next.to, (benOr) => benOr.receive(lie, liar))
  }
}

/**
 * The messages in flight from which the scheduler picks the next one. It considers the delayed ones one time in ten.
 */
function deliverable(
  inFlight: readonly UnderWay<Message>[],
  { favored, delayed }: Readonly<Record<'favored' | 'delayed', NodeId | undefined>>,
  stream: RandomState,
): readonly UnderWay<Message>[] {
  const toFavored = inFlight.filter(({ to }) => to === favored)
  if (toFavored.length > 0) return toFavored

  const notDelayed = inFlight.filter(({ to }) => to !== delayed)
  return notDelayed.length > 0 && choose(stream, 10) > 0 ? notDelayed : inFlight
}

/** The same message with a random value, or undefined to send nothing. The value '?' proposes neither 0 nor 1. */
function lieFor({ message }: UnderWay<Message>, stream: RandomState): Message | undefined {
  const value = ([0, 1, '?', undefined] as const)[choose(stream, 4)]
  if (value === undefined || message.type === 'missing') return undefined

  // A decision or a report cannot be '?'.
  if (message.type !== 'decided' && message.type !== 'report') return { ...message, value }
  return value === '?' ? undefined : { ...message, value }
}
