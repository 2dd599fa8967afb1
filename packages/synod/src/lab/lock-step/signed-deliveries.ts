// Tells the model checker which messages an honest node can receive in the signed broadcasts, Dolev-Strong and SM(m).
// A valid message in round r is a value with a chain of at least r signatures. The first is that of the "sender", the
// node whose value is being broadcast. The traitors (Byzantine nodes) can sign anything in their own names, but can use
// an honest node's signature only if they have seen it in a message.
//
// A `TraitorView` is what the traitors know when they choose their messages to one node (`to`). It includes the honest
// messages that reach that node in this round (`timely`), and the signatures that they have seen so far (`memory`).

import {
  countersigned,
  type Incoming,
  type Scope,
  type SignatureOf,
  type SignedValue,
  type Value,
} from '../../protocols/lock-step/index.ts'
import { choices, subsets, rotations } from './combinations.ts'
import type { LockStepModel, Sent, TraitorView } from './model-spec.ts'

/** For each value, the honest nodes' signatures on it that the traitors have seen. */
export type ReadSignatures = Readonly<Record<Value, readonly SignatureOf[]>>

/** The options of `signedValues`. */
export interface SignedChoices {
  /** What a signature covers besides the value: the algorithm, the broadcast and its sender. */
  readonly scope: Scope
  /** All possible values. */
  readonly values: readonly Value[]
  /** If true, the traitors try every subset of their signatures. Otherwise they try only two: see `traitorMessages`. */
  readonly subsets: boolean
}

/** Returns the parts of a model that deal with signed values: what a node may receive, and what the traitors learn. */
export function signedValues(
  options: SignedChoices,
): Pick<LockStepModel<unknown, SignedValue, ReadSignatures>, 'deliveries' | 'remember' | 'describeMessage'> {
  const { values } = options
  return {
    deliveries: (view) => deliveries(view, options),
    remember: (memory = {}, sent) =>
      Object.fromEntries(values.map((value) => [value, learnSignatures(memory[value] ?? [], sent, value)])),
    describeMessage: ({ value, signatures }) =>
      `${value} (signed ${signatures.map(({ signer }) => signer).join(', ')})`,
  }
}

/** Adds the signatures on this value in the sent messages to the known ones. The result is sorted by signer. */
function learnSignatures(
  known: readonly SignatureOf[],
  sent: readonly Sent<SignedValue>[],
  value: Value,
): SignatureOf[] {
  const seen = sent.flatMap(({ message }) => (message.value === value ? message.signatures : []))
  const bySigner = new Map([...known, ...seen].map((signature) => [signature.signer, signature]))
  return [...bySigner.values()].toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
}

/**
 * Enumerates the message lists that a node may receive in a round. Every list includes all the honest messages, because
 * the traitors cannot suppress those.
 */
function* deliveries(
  view: TraitorView<SignedValue, ReadSignatures>,
  options: SignedChoices,
): Iterable<readonly Incoming<SignedValue>[]> {
  const { values, scope } = options

  // `choices` takes one order for each value, in all combinations: 3 orders for "0" and 2 for "1" give 6.
  const ordersByValue = values.map((value) => ordersOfMessages(view, options, value))
  for (const combination of choices(ordersByValue)) {
    // A group has the messages for one value. A node may keep only the first two values that it receives, so with more
    // than two groups, each is tried in first place. The `rotations` of ABC are ABC, BCA and CAB.
    const groups = combination.filter((messages) => messages.length > 0)
    const groupOrders = groups.length > 2 ? rotations(groups) : [groups]
    for (const order of groupOrders) yield order.flat()
  }

  // Then try each invalid message ahead of the honest ones. The node must ignore it, so one at a time is enough.
  const honest = values.flatMap((value) => view.timely.filter(({ message }) => message.value === value))
  for (const value of values) {
    for (const invalid of invalidChains(view, scope, value)) yield [invalid, ...honest]
  }
}

/**
 * Returns the sequences in which the messages for one value may arrive. A node acts only on the first valid message for
 * a value, so it is enough to try each honest message and each traitor's message in first place.
 */
function ordersOfMessages(
  view: TraitorView<SignedValue, ReadSignatures>,
  options: SignedChoices,
  value: Value,
): Incoming<SignedValue>[][] {
  const honest = view.timely.filter(({ message }) => message.value === value)
  // If no honest node sends this value, the one sequence without a traitor is the empty one.
  const honestFirst = honest.length === 0 ? [[]] : rotations(honest)
  const traitorFirst = traitorMessages(view, options, value).map((fromTraitor) => [fromTraitor].concat(honest))
  return [...honestFirst, ...traitorFirst]
}

/** Returns three invalid messages: one repeats a signer, one lacks the sender's signature, and one forges it. */
function invalidChains(
  view: TraitorView<SignedValue, ReadSignatures>,
  scope: Scope,
  value: Value,
): Incoming<SignedValue>[] {
  const { round, traitors } = view
  // The node judges a message by its chain, whoever delivers it. So the first traitor delivers them all.
  const [from] = traitors
  if (from === undefined) return []

  const ofTraitors = traitorSignatures(view, scope, value)
  const ofSender = ofTraitors.filter(({ signer }) => signer === scope.sender)
  const ofOthers = ofTraitors.filter(({ signer }) => signer !== scope.sender)

  // The sender's signature, as often as the round needs signatures, and at least twice. If the sender is no traitor,
  // this chain is empty, which is invalid too.
  const repeated = Array.from({ length: Math.max(2, round) }, () => ofSender).flat()
  const forged = [{ signer: scope.sender, signature: new Uint8Array(4) }, ...ofOthers]
  return [repeated, ofOthers, forged].map((chain) => ({ from, message: { value, signatures: chain } }))
}

/** Each traitor's signature on the value. */
function traitorSignatures(
  { traitors, signatures: keys }: TraitorView<SignedValue, ReadSignatures>,
  scope: Scope,
  value: Value,
): SignatureOf[] {
  const unsigned = { value, signatures: [] }
  // `keys.port` gives the functions with which one node signs, and `countersigned` appends that node's signature.
  return traitors.flatMap((self) => countersigned({ self, ...keys.port(self) }, scope, unsigned).signatures)
}

/**
 * Returns the messages that the traitors can build for a value from genuine signatures. There are none unless they
 * have the sender's.
 *
 * A chain is the sender's signature and a "tail" of others. The tail has two effects: its length decides whether the
 * node accepts the value, and the node forwards the value only to those that have not signed. By default, the traitors
 * try just two tails: the longest, with every available signature, and one that is a signature too short.
 */
function traitorMessages(
  view: TraitorView<SignedValue, ReadSignatures>,
  { scope, subsets: triesAllSubsets }: SignedChoices,
  value: Value,
): Incoming<SignedValue>[] {
  const { round, traitors, to, memory } = view
  const available = [...traitorSignatures(view, scope, value), ...(memory[value] ?? [])]
  const ofSender = available.find(({ signer }) => signer === scope.sender)
  const [from] = traitors
  if (ofSender === undefined || from === undefined) return []

  const longestTail = available.filter(({ signer }) => signer !== scope.sender && signer !== to)
  // Round 3, for example, needs a tail of two signatures, so the short tail has one. It is left out in round 1, where
  // no tail is too short. It is also left out if the longest tail is already too short.
  const tailMin = round - 1
  const shortTails = tailMin > 0 && longestTail.length >= tailMin ? [longestTail.slice(0, tailMin - 1)] : []
  const tails = triesAllSubsets ? subsets(longestTail) : [longestTail, ...shortTails]
  return tails.map((tail) => ({ from, message: { value, signatures: [ofSender, ...tail] } }))
}
