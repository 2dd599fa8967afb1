import type { SignedValue, Value } from '../../protocols/lock-step/index.ts'
import type { Round, RoundRule } from './round-checks.ts'

/**
 * The two steps on which the proofs of Dolev-Strong and SM(m) rest, as rules that the simulator checks in each round of
 * an honest node: it accepts a value from an honest node, and it relays a value that it has newly accepted.
 *
 * `acceptedIn` returns the values that a node has accepted, of which it needs at most `acceptedMax`.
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

  const findWithheldValue = (step: Round<State, SignedValue>): string | undefined => {
    const { self, round, rounds, before, after } = step
    if (round === rounds) return undefined

    const fresh = acceptedIn(after).filter((value) => !acceptedIn(before).includes(value))
    const withheld = fresh.find((value) => !reachesAll(value, step))
    return withheld === undefined ? undefined : `${self} accepts ${withheld} in round ${round}, but does not tell all`
  }

  return [
    { name: "an honest node's value is accepted", broken: findIgnoredValue },
    { name: 'an accepted value is relayed', broken: findWithheldValue },
  ]
}

/** Whether every node has signed the value, or is sent it in the next round. */
function reachesAll(value: Value, { self, nodes, rounds, heard, next }: Round<unknown, SignedValue>): boolean {
  // A chain with as many signatures as there are rounds (f + 1) includes an honest signer, which has already relayed
  // the value.
  const isRelayed = heard.some(({ message }) => message.value === value && message.signatures.length >= rounds)
  if (isRelayed) return true

  const relays = next.filter(({ message }) => message.value === value)
  const signers = heard.filter(({ message }) => message.value === value).flatMap(({ message }) => message.signatures)
  const informed = new Set([...relays.map(({ to }) => to), ...signers.map(({ signer }) => signer)])
  return nodes.every((id) => id === self || informed.has(id))
}
