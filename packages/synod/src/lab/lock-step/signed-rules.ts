import type { SignedValue, Value } from '../../protocols/lock-step/index.ts'
import type { Round, RoundRule } from './round-checks.ts'

/**
 * Returns the two rules on which the proofs of the signed broadcasts, Dolev-Strong and SM(m), rest. The simulator
 * checks them in each round of an honest node:
 *
 * 1. The node accepts every value that it receives from an honest node, until it has accepted `acceptedMax` values.
 * 2. When it accepts a new value, it makes sure that all other nodes learn of it.
 *
 * `acceptedIn` reads the accepted values from a node's state. A `Round` describes one round at one node:
 * - `round` is its number, and `rounds` is the number of the last round.
 * - `before` and `after` are the node's states.
 * - `heard` has the messages that the node received, and `fromHonest` those of them that honest nodes sent.
 * - `next` has the messages that the node sends in the next round.
 */
export function signedRules<State>(
  acceptedIn: (state: State) => readonly Value[],
  acceptedMax: number,
): readonly RoundRule<State, SignedValue>[] {
  const findIgnoredValue = ({ self, round, fromHonest, after }: Round<State, SignedValue>): string | undefined => {
    const accepted = acceptedIn(after)
    const ignored = fromHonest.find(({ message }) => !accepted.includes(message.value))
    if (ignored === undefined || accepted.length >= acceptedMax) return undefined
    return `in round ${round}, ${self} ignores ${ignored.message.value} from ${ignored.from}, which is honest`
  }

  const findWithheldValue = (thisRound: Round<State, SignedValue>): string | undefined => {
    const { self, round, rounds, before, after } = thisRound
    // Nothing is relayed after the last round.
    if (round === rounds) return undefined

    const newlyAccepted = acceptedIn(after).filter((value) => !acceptedIn(before).includes(value))
    const withheld = newlyAccepted.find((value) => !reachesAll(value, thisRound))
    return withheld === undefined ? undefined : `${self} accepts ${withheld} in round ${round}, but does not tell all`
  }

  return [
    { name: "an honest node's value is accepted", broken: findIgnoredValue },
    { name: 'an accepted value is relayed', broken: findWithheldValue },
  ]
}

/** Whether all other nodes will know the value after the next round. */
function reachesAll(value: Value, { self, nodes, rounds, heard, next }: Round<unknown, SignedValue>): boolean {
  const received = heard.filter(({ message }) => message.value === value)

  // To tolerate f faulty nodes, the algorithm takes f + 1 rounds. A message with that many signatures thus has an
  // honest signer, which has already relayed the value to everyone.
  const hasHonestSigner = received.some(({ message }) => message.signatures.length >= rounds)
  if (hasHonestSigner) return true

  // Otherwise, each node must have signed the value itself, or be sent it now.
  const signers = received.flatMap(({ message }) => message.signatures).map(({ signer }) => signer)
  const receivers = next.filter(({ message }) => message.value === value).map(({ to }) => to)
  const informed = new Set([...receivers, ...signers])
  return nodes.every((id) => id === self || informed.has(id))
}
